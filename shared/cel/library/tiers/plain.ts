import type { Library } from '../../run/implementation.ts'
import { mapInsert } from '../comprehensions.ts'
import { plainConversions } from '../conversions-plain.ts'
import { optionals } from '../optionals.ts'
import { stringPredicates } from '../string-predicates.ts'

/**
 * The smallest tier, which is always loaded and enough for many policies. A tier is a set of
 * implementations that are loaded together; a policy loads the smallest one that covers its calls.
 */
export const plainLibrary: Library = {
  ...plainConversions,
  ...stringPredicates,
  ...optionals,
  ...mapInsert,
}
