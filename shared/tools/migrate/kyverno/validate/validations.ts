import { EXISTING_VIOLATION } from '#shared/tools/migrated-excuses.ts'
import { or as orCel } from '../../expression.ts'
import type { Formula } from './cel/formula.ts'
import { not } from './cel/logic.ts'
import { toValidation } from './cel/shorten.ts'
import type { Check } from './checks.ts'
import { translateMessage } from './messages.ts'
import type { Validation } from './plan.ts'
import type { Scope } from './scope.ts'
import { type Source, translatePreconditions, translateVerdict } from './source.ts'
import { throwUntranslatable } from './untranslatable.ts'

/**
 * Lists a policy's validations: first those for the cases that are errors in Kyverno, and then one
 * for each check. `hasExcuse` is true if the policy has the variable `existingViolation`, which
 * excuses a failed check but not an error.
 */
export function listValidations(source: Source, scope: Scope, hasExcuse: boolean): Validation[] {
  const { rule, at, ignoresErrors } = source
  const preconditions = translatePreconditions(source, scope)
  const verdict = translateVerdict(source, scope)
  if (ignoresErrors && verdict.mayMisreport)
    throwUntranslatable(
      'a pattern with these anchors under failurePolicy: Ignore',
      at.at('validate'),
    )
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
      expression: orCel([expression, hasExcuse ? `variables.${EXISTING_VIOLATION}` : 'false']),
      ...translateMessage(`${text}${place}`, scope, at.at('validate', 'message')),
    }
  })
  const { holds = true, message = '' } = verdict.types ?? {}
  const types = { expression: toValidation(holds), message }
  return [...[types, ...errors].filter(({ expression }) => expression !== 'true'), ...failures]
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
