import { isRecord } from '#shared/json.ts'
import type { Origin } from '../../notes.ts'
import { hasVariables } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { and, not, or } from './cel/logic.ts'
import { translateConditions } from './conditions.ts'
import { canSkip, hasAnchor, listKeys, splitPattern } from './pattern-keys.ts'
import { matchPattern, type Question } from './patterns.ts'
import type { Leaf } from './scalars.ts'
import type { Scope } from './scope.ts'
import type { Deny } from './shapes.ts'
import { throwUntranslatable, withOrigin } from './untranslatable.ts'
import type { Use, Value } from './values.ts'
import { substitute, useAll } from './variables.ts'

/** One thing that a rule checks. */
export interface Check {
  /** True if the request passes this check. */
  holds: Formula
  /** The field that it is about. */
  path?: string
  /** Messages that are appended to the rule's message, or are used alone if it has none. */
  messages?: readonly string[]
}

/** The formulas that give the result of a rule, or of one element of its `foreach`. */
export interface Verdict {
  checks: readonly Check[]
  /**
   * True if any part ends in an error. The rule's result is still `fail` if an earlier part fails.
   */
  hasError: Formula
  /** The variables that may have no value. */
  fallible: readonly string[]
  /**
   * `fails` is true if the rule's result is `fail`, and `errs` if it is `error`. They are built on
   * demand, because telling the two apart in a loop is costly.
   */
  fails: () => Formula
  errs: () => Formula
  /** Kyverno reports some failures of the pattern as errors. */
  mayMisreport?: boolean
  /** The check of the inferred types. The other formulas match Kyverno only if it holds. */
  types?: { holds: Formula; message: string }
}

/** Builds a verdict in which an error takes precedence over every failed check. */
export function toVerdict(
  checks: readonly Check[],
  hasError: Formula = false,
  fallible: readonly string[] = [],
): Verdict {
  const fails = () => not(or(hasError, and(...checks.map(({ holds }) => holds))))
  return { checks, hasError, fallible, fails, errs: () => hasError }
}

/**
 * Translates `deny`. A variable without a value is an error in Kyverno, so for a Deployment,
 *
 *     key: "{{ request.object.spec.replicas }}"
 *     operator: GreaterThan
 *     value: 10
 *
 * gives two validations:
 *
 *     has(object.spec.replicas)
 *     object.spec.?replicas.orValue(0) <= 10
 */
export function translateDeny({ conditions }: Deny, scope: Scope, at: Origin): Verdict {
  const outcome = translateConditions(conditions, scope, at.at('conditions'))
  const checks = (outcome.alternatives ?? [outcome]).map(({ isTrue, messages }) => ({
    holds: not(isTrue),
    messages,
  }))
  return {
    ...toVerdict(checks, not(outcome.isDecided), outcome.fallible),
    fails: () => outcome.isTrue,
  }
}

/** The `pattern` or the `anyPattern` of a rule or a `foreach`. */
export interface Patterns {
  pattern?: unknown
  anyPattern?: readonly unknown[] | undefined
}

/**
 * Translates the patterns of a rule or a `foreach`. `applyToSubject` applies the test of one value to the
 * pattern's subject, which is the object or an element. For a Service,
 *
 *     pattern:
 *       spec:
 *         (type): LoadBalancer
 *         loadBalancerClass: internal
 *
 * gives the validation
 *
 *     object.spec.?type.orValue('') != 'LoadBalancer' ||
 *     object.spec.?loadBalancerClass.orValue('') == 'internal'
 */
export function translatePatterns(
  { pattern, anyPattern = [] }: Patterns,
  applyToSubject: (admits: (value: Value) => Formula) => Formula,
  scope: Scope,
  at: Origin,
): Verdict {
  const isAnyPattern = pattern === undefined
  const isInElement = scope.elements.length > 0
  const origin = at.at(isAnyPattern ? 'anyPattern' : 'pattern')
  const listTexts = (part: unknown) => [...new Set(listLeaves(part).filter(hasVariables))]
  const read = (text: string, then: Use, error: Formula) =>
    withOrigin(origin, () => substitute(splitOperator(text).rest, scope, then, error))
  const note = (message: string) => origin.report('note', message)
  const check = (part: unknown, admits: (ask: Ask) => Formula) => {
    const texts = listTexts(part)
    const withValues = (values: readonly Value[]) => {
      const place = {
        leaves: toLeaves(texts, values),
        isAnyPattern,
        isInElement,
        note,
        path: [],
        isCondition: false,
        errorsDeny: scope.errorsDeny === true,
      }
      return applyToSubject((value) =>
        admits((each, question) => matchPattern(value, each, question, place)),
      )
    }
    return withOrigin(origin, () =>
      useAll(texts, (text, then) => read(text, then, true), withValues),
    )
  }
  const isThere = (text: string) => read(text, () => true, false)
  const fallible = listTexts(pattern ?? anyPattern).filter((text) => isThere(text) !== true)
  const hasError = not(and(...fallible.map(isThere)))
  if (isAnyPattern) {
    const holds = check(anyPattern, (ask) =>
      or(
        ...anyPattern.map((each) => ask(each, 'passes')),
        and(...anyPattern.map((each) => canSkip(each) && ask(each, 'skips'))),
      ),
    )
    return toVerdict([{ holds }], hasError, fallible)
  }
  const checks = splitPattern(pattern).map((part) => ({
    holds: check(part.pattern, (ask) => ask(part.pattern, 'admits')),
    path: part.path.join('.'),
  }))
  return { ...toVerdict(checks, hasError, fallible), mayMisreport: mayMisreport(pattern) }
}

type Ask = (pattern: unknown, question: Question) => Formula

function listLeaves(pattern: unknown): string[] {
  if (typeof pattern === 'string') return [pattern]
  return Array.isArray(pattern) || isRecord(pattern)
    ? Object.values(pattern).flatMap(listLeaves)
    : []
}

function splitOperator(text: string): { operator: string; rest: string } {
  const [whole = '', operator = ''] = /^([<>]=?|!) */.exec(text) ?? []
  if (/[|&]/.test(text.replaceAll(/\{\{.*?\}\}/gs, '')))
    throwUntranslatable('a pattern with both a variable and | or &')
  return { operator, rest: text.slice(whole.length) }
}

function toLeaves(texts: readonly string[], values: readonly Value[]): Map<string, Leaf> {
  return new Map(
    values.map((pattern, index) => {
      const text = texts[index] ?? ''
      return [text, { pattern, operator: splitOperator(text).operator }]
    }),
  )
}

/**
 * True if Kyverno may report a failure of this pattern as an error. It does so if the pattern fails
 * and the key of a conditional or existence anchor was not found in any map.
 */
function mayMisreport(pattern: unknown): boolean {
  const keys = isRecord(pattern) ? listKeys(pattern) : []
  return keys.some(
    (key) => key.anchor === 'existence' || hasAnchor(key.pattern, 'condition', 'existence'),
  )
}
