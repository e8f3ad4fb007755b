/** One message, value or line on a page, characters: a browser takes seconds to wrap a megabyte. */
export const MAX_SHOWN_CHARS = 4000

/** Lines of one diff on a page: a large Pod has a few hundred. */
export const MAX_SHOWN_LINES = 2000

/** Changes, expressions, warnings or faults in one list on a page: nobody reads more. */
export const MAX_SHOWN_ITEMS = 200
