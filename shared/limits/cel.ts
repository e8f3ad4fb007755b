import { KIB, MIB } from './units.ts'

/** Cost of one policy for one request: the API server's RuntimeCELCostBudget. */
export const CEL_POLICY_COST = 10_000_000

/** Cost of one policy's match conditions for one request, as in the API server. */
export const CEL_MATCH_CONDITIONS_COST = 2_500_000

/** CEL: source of one expression, code points; cel-go's own parser limit. */
export const CEL_MAX_EXPRESSION_CHARS = 100_000

/** CEL: nesting of one expression; cel-go's own parser limit. */
export const CEL_MAX_RECURSION = 250

/** Nodes of one expression after macro expansion, which can copy subtrees; cel-go's limit. */
export const CEL_MAX_NODES = 100_000

/**
 * CEL: parts of one type. Types are written by inference, not by hand: a map of a value to itself
 * doubles the value's type, and does so once for every level of nesting.
 */
export const CEL_MAX_TYPE_SIZE = 1000

/**
 * `countersign cel`: programs cached for repeated expressions, and the longest expression cached,
 * characters: at worst 150 MiB.
 */
export const CEL_KEPT_PROGRAMS = 500
export const CEL_KEPT_CHARS = 4 * KIB

/** One input line of `countersign cel`, bytes. It fits an expression and two maximal objects. */
export const CEL_MAX_LINE_BYTES = 16 * MIB

/** `countersign cel`: what `gzip.decompress` may give, bytes. */
export const CEL_MAX_UNPACKED_BYTES = 8 * MIB

/** Runs of one program until its host calls settle. Deeper chains are a policy error. */
export const MAX_SETTLE_ROUNDS = 10

/** Host calls per request: twice the images × attestors of a typical large object. */
export const MAX_HOST_CALLS = 4000
