import type { JsonValue } from '../json.ts'
import type { Node } from './ast.ts'
import type { HostError } from './fault.ts'

/**
 * The types shared by the stages of CEL: source → parse → check → plan → evaluate. A checked
 * expression is plain JSON, so it can be compiled at build time and run without parser or checker,
 * with the same value and cost.
 */

/** Whose environment an expression is checked in: the API server's, Kyverno's or cel-go's. */
export type Profile = 'kubernetes' | 'kyverno' | 'spec'

/** A type as CEL spells it, such as `dyn`, `map(string, list(string))` or an object's name. */
export type TypeName = string

/** A parse, check or planning (`program`) error with its source position. */
export interface Issue {
  phase: 'parse' | 'check' | 'program'
  /**
   * `limit`: the source is too long or too deep. `undeclared`: a name is unknown. `follow-up`: it is
   * about a type that another issue left unknown. `result-type`: the result has the wrong type.
   */
  kind?: 'limit' | 'undeclared' | 'follow-up' | 'result-type' | undefined
  message: string
  /** UTF-16 offset of the first character. */
  offset: number
  /** One-based. */
  line: number
  /** One-based, in code points. */
  column: number
}

/** A type-checked expression, serialisable as JSON. */
export interface CheckedExpression {
  source: string
  /** The checked result type. */
  type: TypeName
  /** The checked tree: names resolved, overloads attached. */
  ast: Node
  /** Host functions and engines the program needs: `regex`, or the name of a host function. */
  needs: readonly string[]
}

export type CompileResult =
  { ok: true; checked: CheckedExpression } | { ok: false; issues: readonly Issue[] }

/**
 * A call from a running program to its host. The host answers synchronously, with `pending` if it
 * has no result yet. The program then sees an error value (which `&&`, `||` and macros may absorb),
 * and the caller resolves the pending calls and runs the program again.
 */
export interface HostCall {
  /** Name of the function, such as `verifyImageSignatures`. */
  name: string
  /** Arguments as plain data: strings as strings, lists as arrays, opaque values as their `key`. */
  args: readonly JsonValue[]
  /** The platform of the image that is meant, where a policy is evaluated for each. */
  platform?: string | undefined
  /** Asks for the data of every image in an index that such a node may run, in place of one. */
  node?: NodePlatform | undefined
}

/** What a Pod says of its node. The architecture is empty if it may be any. */
export interface NodePlatform {
  os: string
  architecture: string
}

export type HostAnswer = { kind: 'value'; value: JsonValue } | HostError | { kind: 'pending' }

export type Host = (call: HostCall) => HostAnswer

/** Regular expressions of CEL run on RE2; the engine is loaded only when a program needs it. */
export interface RegexEngine {
  /** Throws when the pattern is not RE2 syntax. */
  compile(pattern: string): Regex
}

/** Hears of a matcher's work, in units of about a nanosecond, and may throw to end the search. */
export type CountWork = (units: number) => void

export interface Regex {
  /** Number of capturing groups. */
  readonly groups: number
  /** True when the pattern matches anywhere in the text. */
  test(text: string, count?: CountWork): boolean
  /** Every leftmost match in order: `[whole, group1, …]`, an absent group is undefined. */
  matches(text: string, limit?: number, count?: CountWork): (string | undefined)[][]
  /**
   * Replaces every match, or the first `limit`. In the replacement, `\1` is a group and `\\` a
   * backslash. Throws when the replacement is malformed.
   */
  replace(text: string, replacement: string, limit?: number, count?: CountWork): string
}

/** A cost budget shared by several evaluations; `spent` grows as they run. */
export interface Budget {
  readonly limit: number
  spent: number
  /** What they have done that no cost pays for. See `Frame.countWork`. */
  work?: number
}

/** The result of one evaluation: a value or an error, never a throw. */
export type Evaluation =
  | { kind: 'value'; value: unknown; cost: number }
  | { kind: 'error'; message: string; code: 'evaluation' | 'cost' | 'pending'; cost: number }
