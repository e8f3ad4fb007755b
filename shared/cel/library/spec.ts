import type { Library } from '../run/implementation.ts'
import { cidrs } from './cidr.ts'
import { standardLibrary } from './core.ts'
import { encoders } from './encoders.ts'
import { specFormats } from './format-spec.ts'
import { ips } from './ip.ts'
import { listExtension } from './lists.ts'
import { math } from './math.ts'
import { regexExtension } from './regexes.ts'
import { sets } from './sets.ts'
import { strings } from './strings.ts'

/** The functions of the `spec` profile: cel-go with its extensions. */
export const specLibrary: Library = {
  ...standardLibrary,
  ...strings,
  ...specFormats,
  ...listExtension,
  ...sets,
  ...regexExtension,
  ...math,
  ...encoders,
  ...ips,
  ...cidrs,
}
