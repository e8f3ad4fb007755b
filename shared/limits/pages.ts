import { MIB } from './units.ts'

/** Changes, expressions, warnings or errors in one list on a page: nobody reads more. */
export const MAX_SHOWN_ITEMS = 200

/** Everything in the playground as JSON, bytes: a short link could otherwise inflate to gigabytes. */
export const MAX_PLAYGROUND_BYTES = 8 * MIB
