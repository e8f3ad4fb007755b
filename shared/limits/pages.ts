import { MIB } from './units.ts'

/** One message, value or line on a page, characters: a browser takes seconds to wrap a megabyte. */
export const MAX_SHOWN_CHARS = 4000

/** Lines of one diff on a page: a large Pod has a few hundred. */
export const MAX_SHOWN_LINES = 2000

/** Changes, expressions, warnings or errors in one list on a page: nobody reads more. */
export const MAX_SHOWN_ITEMS = 200

/** Everything in the playground as JSON, bytes: a short link could otherwise inflate to gigabytes. */
export const MAX_PLAYGROUND_BYTES = 8 * MIB

/** The fragment of a link, characters: Firefox opens no URL of more than 1 MiB. */
export const MAX_LINK_CHARS = 1_000_000

/** One run in the playground, milliseconds: several policies can spend their whole CEL budget in it. */
export const PLAYGROUND_RUN_MS = 30_000

/** Steps of all requests on a page, about a kilobyte each. Further requests show only their verdict. */
export const MAX_SHOWN_STEPS = 5000
