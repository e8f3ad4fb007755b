/** The way to a value of the request: a CEL expression, and the fields below it. */
export interface Reference {
  root: string
  steps: readonly string[]
  /** CEL for the empty values of its type, which may stand in for it where it is absent. */
  blanks?: readonly string[]
  /** The position of the first step that is written with `?`. */
  optionalFrom?: number
  /** CEL for the argument of `orValue`. */
  fallback?: string
}

/**
 * A condition that is kept as a tree until it is written, so that it can be negated and shortened.
 * A test of a field comes after the test that the field is there. So a formula ends in an error only
 * where `Scope.errorsDeny` allows that for a wrong type.
 */
export type Formula = boolean | Junction | Choice | Presence | Test | Loop

export interface Junction {
  op: 'and' | 'or'
  of: readonly Formula[]
}

export interface Choice {
  op: 'if'
  condition: Formula
  ifTrue: Formula
  ifFalse: Formula
}

export interface Presence {
  op: 'has'
  subject: Reference
  isNegated: boolean
}

export interface Test {
  op: 'test'
  subject: Reference
  /** Gives the CEL of the test for the CEL of its subject. */
  write: (subject: string) => string
  isNegated: boolean
}

export interface Loop {
  op: 'all' | 'exists'
  subject: Reference
  /** Gives the CEL of the list for the CEL of its subject. */
  write: (subject: string) => string
  /** The loop's variable, or its two variables with a comma. */
  item: string
  body: Formula
}
