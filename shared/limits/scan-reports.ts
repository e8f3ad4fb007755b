/** One chunk of a report, characters: few writes, and little to hold at a time. */
export const REPORT_CHUNK_CHARS = 32_768

/** One message or name, characters: a message can quote a whole object. */
export const MAX_REPORTED_CHARS = 2000

/** The marked part of an excerpt, and what precedes it, characters each: JSON may be one line. */
export const MAX_EXCERPT_CHARS = 100

/** Enclosing keys above an excerpt: enough to reach a container's name from its securityContext. */
export const MAX_EXCERPT_PARENTS = 2

/** Lines searched for those keys: keeps a long list of faulty items linear. */
export const MAX_PARENT_DISTANCE = 100

/** Places, fields, notices or causes in a folded list: the rest would push the verdict off the screen. */
export const MAX_FOLDED_ITEMS = 5

/** A Markdown report, characters: GitHub refuses a comment of more than 65,536. */
export const MAX_MARKDOWN_CHARS = 60_000

/** One message or name in Markdown, characters: no single finding may use up a section. */
export const MAX_MARKDOWN_SPAN_CHARS = 400

/** Further locations of one SARIF result: GitHub shows no more. */
export const MAX_RELATED_LOCATIONS = 100

/** Groups or findings that the HTML page draws at a time: keeps typing in its search smooth. */
export const PAGE_BATCH_ITEMS = 50

/** Remembered texts under one key: messages that name their object never come again. */
export const MAX_MEMO_BRANCHES = 1000
