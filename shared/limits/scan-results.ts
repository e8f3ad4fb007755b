/** Findings and objects in one report, which take up to about 150 MB. Further ones are only counted. */
export const MAX_LISTED_RESULTS = 250_000

/** Errors, and notices of one type, in one report. Nobody reads more; the rest is counted. */
export const MAX_LISTED_REMARKS = 5000

/** Kinds of request whose matching policies are remembered. A repository has a few per namespace. */
export const MAX_REMEMBERED_SELECTIONS = 1024

/** Objects whose images are checked side by side: enough to hide latency, too few to be throttled. */
export const OBJECTS_AT_ONCE = 8
