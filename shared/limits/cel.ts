import { KIB, MIB } from './units.ts'

/** CEL: cost of all evaluations of one policy for one request, the API server's RuntimeCELCostBudget. */
export const CEL_POLICY_COST = 10_000_000

/** CEL: cost of all match conditions of one policy for one request, the API server's matchConditions budget. */
export const CEL_MATCH_CONDITIONS_COST = 2_500_000

/** CEL: source of one expression, code points; cel-go's own parser limit. */
export const CEL_MAX_EXPRESSION_CHARS = 100_000

/** CEL: nesting of one expression; cel-go's own parser limit. */
export const CEL_MAX_RECURSION = 250

/** CEL: nodes of one expression with its macros expanded (optMap copies its target); cel-go's own parser limit. */
export const CEL_MAX_NODES = 100_000

/**
 * CEL: parts of one type. Types are written by inference, not by hand: a map of a value to itself doubles the value's type, and
 * does so once for every level of nesting.
 */
export const CEL_MAX_TYPE_SIZE = 1000

/**
 * `countersign cel`: programs cached for repeated expressions, and the longest expression cached,
 * characters: at worst 150 MiB.
 */
export const CEL_KEPT_PROGRAMS = 500
export const CEL_KEPT_CHARS = 4 * KIB

/** `countersign cel`: one line of input, bytes: a request with both objects of the largest size, and an expression. */
export const CEL_MAX_LINE_BYTES = 16 * MIB

/** `countersign cel`: what `gzip.decompress` may give, bytes. */
export const CEL_MAX_UNPACKED_BYTES = 8 * MIB

/** Passes of one program until its host calls settle: deeper chains of dependent calls are a policy error. */
export const MAX_SETTLE_ROUNDS = 10

/** Host calls the policies of one request may ask for together: images × attestors of an ordinary large object, doubled. */
export const MAX_HOST_CALLS = 4000
