/** Fields named by one finding. Enough for every container of a large Pod; nobody reads more. */
export const MAX_FAILING_FIELDS = 50

/** Errors after which a loop is not followed further. One field often has several. */
export const MAX_LOOP_ERRORS = 1000

/**
 * CEL cost units, and as many steps of its own, to explain one finding. The explanation goes on
 * where the validation stopped at its first failure, so the validation's cost does not bound it.
 */
export const MAX_BLAME_COST = 200_000

/** Fixes per kind whose stored value is remembered. A policy library has a few dozen. */
export const MAX_REMEMBERED_FIXES = 1000

/** Errors among alternatives that are still searched for guards, which compares them in pairs. */
export const MAX_WEIGHED_DEMANDS = 64

/** Explanations remembered per validation. Most manifests fail alike. */
export const MAX_REMEMBERED_BLAMES = 256

/** Characters of an object that may identify a remembered explanation: ten long image references. */
export const MAX_FOOTPRINT_TEXT = 2048

/** Values of an object that may identify a remembered explanation: a dozen for each of ten containers. */
export const MAX_FOOTPRINT_MARKS = 128

/** Fields that one value may stand for. Each nested condition can double them. */
export const MAX_FOOTPRINT_PARTS = 64
