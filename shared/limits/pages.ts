import { MIB } from './units.ts'

/** Changes, expressions, warnings or errors in one list on a page. More are unreadable. */
export const MAX_SHOWN_ITEMS = 200

/** The playground's state as JSON, bytes. A short link could otherwise inflate to gigabytes. */
export const MAX_PLAYGROUND_BYTES = 8 * MIB
