import type { Library } from '../../run/implementation.ts'
import { kubernetesLists, listExtension } from '../lists.ts'
import { sets } from '../sets.ts'
import { strings } from '../strings.ts'
import { standardLibrary } from './standard.ts'

/** What most policies get by with that call more than `plainLibrary` has; functions load `kyverno-library.ts` only for those that need it. */
export const coreLibrary: Library = {
  ...standardLibrary,
  ...strings,
  ...kubernetesLists,
  ...listExtension,
  ...sets,
}
