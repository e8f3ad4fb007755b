/** The path to a value in the request: a root CEL expression, and the field names below it. */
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
 * A condition that is kept as a tree until it is printed, so that it can be negated and shortened.
 * Each test of a field follows a test that the field exists. So a formula can end in an error only
 * for a value of the wrong type, and only where `Scope.errorsDeny` allows that.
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
