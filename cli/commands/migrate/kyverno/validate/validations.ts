import { or as orCel } from '../../expression.ts'
import type { Origin } from '../../notes.ts'
import type { Formula } from './cel/formula.ts'
import { not } from './cel/logic.ts'
import { toValidation } from './cel/shorten.ts'
import type { Check, Verdict } from './checks.ts'
import type { Outcome } from './conditions.ts'
import { translateMessage } from './messages.ts'
import type { Named } from './plan.ts'
import type { Scope } from './scope.ts'
import type { ValidateRule } from './shapes.ts'

interface Translated {
  rule: ValidateRule
  scope: Scope
  preconditions: Outcome
  verdict: Verdict
  ignoresErrors: boolean
  /** The policy has the variable `existingViolation`. */
  hasExcuse: boolean
  at: Origin
}

/** First what ends in an error in Kyverno, which nothing excuses, and then each check. */
export function listValidations(translated: Translated): object[] {
  const { rule, scope, preconditions, verdict, ignoresErrors, hasExcuse, at } = translated
  const mayErr = verdict.hasError !== false
  const errors = ignoresErrors
    ? []
    : [
        requireValues(preconditions.isDecided, preconditions.fallible),
        requireValues(
          not(hasExcuse && mayErr ? verdict.errs() : verdict.hasError),
          verdict.fallible,
        ),
      ]
  const all: readonly Check[] =
    ignoresErrors && mayErr ? [{ holds: not(verdict.fails()) }] : verdict.checks
  const written = all.map((check) => ({ ...check, expression: toValidation(check.holds) }))
  const checks = [...new Map(written.map((each) => [each.expression, each])).values()].filter(
    ({ expression }) => expression !== 'true',
  )
  const hasSeveralPaths = new Set(checks.map(({ path }) => path)).size > 1
  // Kyverno does not show the message of a podSecurity rule.
  const ofRule = rule.validate.podSecurity ? '' : (rule.validate.message?.trim() ?? '')
  const failures = checks.map(({ expression, path, messages = [] }) => {
    const text = [ofRule, ...messages].filter(Boolean).join('; ') || `rule ${rule.name} failed`
    const place = path && (hasSeveralPaths || ofRule === '') ? ` (${path})` : ''
    return {
      expression: orCel([expression, hasExcuse ? 'variables.existingViolation' : 'false']),
      ...translateMessage(`${text}${place}`, scope, at.at('validate', 'message')),
    }
  })
  return [...errors.filter(({ expression }) => expression !== 'true'), ...failures]
}

function requireValues(isDecided: Formula, variables: readonly string[]) {
  const names = new Set(
    variables.map((each) => each.replaceAll(/\{\{\s*|\s*\}\}/g, '').replaceAll(/\s+/g, ' ')),
  )
  return {
    expression: toValidation(isDecided),
    message: `The rule needs a value for ${[...names].join(' and ')}, but a field is missing or has another type.`,
  }
}

/** The variables that the translation defined and that are read, and then those that it was given. */
export function listVariables(
  defined: ReadonlyMap<string, string>,
  given: readonly Named[],
  readers: unknown,
): Named[] {
  const kept = [...given]
  for (const [name, expression] of [...defined].reverse()) {
    const isRead = new RegExp(`variables\\.${name}\\b`).test(JSON.stringify([readers, kept]))
    if (isRead && !given.some((each) => each.name === name)) kept.unshift({ name, expression })
  }
  return kept
}
