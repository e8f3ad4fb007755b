import type { Library } from '../../run/implementation.ts'
import { mapInsert } from '../maps.ts'
import { optionals } from '../optionals.ts'
import { members, plainConversions } from '../std.ts'

/**
 * The smallest tier, which is always loaded and enough for many policies. A tier is a set of
 * implementations that are loaded together; a policy loads the smallest one that covers its calls.
 */
export const plainLibrary: Library = {
  ...plainConversions,
  ...members,
  ...optionals,
  ...mapInsert,
}
