import type { Library } from '../../run/implementation.ts'
import { kubernetesLists, listExtension } from '../lists.ts'
import { sets } from '../sets.ts'
import { strings } from '../strings.ts'
import { standardLibrary } from './standard.ts'

/** The second tier: enough for most policies that need more than `plainLibrary`. */
export const coreLibrary: Library = {
  ...standardLibrary,
  ...strings,
  ...kubernetesLists,
  ...listExtension,
  ...sets,
}
