import { valueAt } from '#shared/json/fields.ts'
import { isEnforcedByDefault } from './actions.ts'
import type { Formula } from './cel/formula.ts'
import { and, not } from './cel/logic.ts'
import { simplify } from './cel/shorten.ts'
import { translateExceptions } from './exceptions.ts'
import { isOperation, type Scope, toOldScope } from './scope.ts'
import type { ValidateRule } from './shapes.ts'
import { type Source, translateFilters, translateVerdict } from './source.ts'
import { throwUntranslatable } from './untranslatable.ts'

/** `allowExistingViolations`: true for an update of an object whose creation would have failed. */
export function isExistingViolation(source: Source, scope: Scope): Formula {
  const { rule, parent, at } = source
  const { cel, podSecurity, allowExistingViolations = true } = rule.validate
  // Kyverno cannot evaluate preconditions for the old object and treats it as not matched, so a
  // rule with preconditions never allows an existing violation.
  const isAllowed = allowExistingViolations && !cel && !rule.preconditions
  const isUpdate =
    isAllowed && isEnforcedByDefault(rule, parent.spec) && isOperation(scope, 'UPDATE')
  if (isUpdate === false) return false
  const old = toOldScope(scope)
  const [before, now] = [translateFilters(source, old), translateFilters(source, scope)]
  const applied = and(before.match, before.exclude)
  if (applied === false) return false
  if (mayLoadLate(rule))
    throwUntranslatable(
      'allowExistingViolations with a context variable that only some conditions read',
      at.at('context'),
    )
  const exempted = podSecurity ? translateExceptions(rule, parent, old, at) : []
  const failed = and(
    ...exempted.map(({ applies }) => not(applies)),
    translateVerdict(source, old).fails(),
  )
  return simplify(and(isUpdate, applied, failed), and(now.match, now.exclude))
}

/**
 * True if a context variable could hold a value of either object. Kyverno loads it once, on first
 * use. If the new object fails before that, the variable is loaded from the old object, and
 * otherwise from the new one.
 */
function mayLoadLate({ context = [], validate }: ValidateRule): boolean {
  const alternatives = valueAt(validate.deny?.conditions, 'any')
  const canEndEarly =
    validate.foreach !== undefined || (Array.isArray(alternatives) && alternatives.length > 1)
  const variables = JSON.stringify(context.map(({ variable }) => variable))
  return canEndEarly && /request\.(object|oldObject|operation)/.test(variables)
}
