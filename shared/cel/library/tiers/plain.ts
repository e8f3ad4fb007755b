import type { Library } from '../../run/implementation.ts'
import { mapInsert } from '../maps.ts'
import { optionals } from '../optionals.ts'
import { members, plainConversions } from '../std.ts'

/** What many policies get by with. */
export const plainLibrary: Library = {
  ...plainConversions,
  ...members,
  ...optionals,
  ...mapInsert,
}
