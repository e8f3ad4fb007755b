import type { Origin } from '../../notes.ts'
import { fitsCel } from '../../wildcards.ts'
import { isEnforce } from '../actions.ts'
import type { KyvernoSpec } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, fromCel, not } from './cel/logic.ts'
import { hasNamespace, isForNamespace, selectsNamespace } from './match.ts'
import { getNamespace } from './request.ts'
import type { Scope } from './scope.ts'
import type { ValidateRule } from './shapes.ts'
import { refuse } from './untranslatable.ts'
import { printValue } from './values.ts'

type Overrides = NonNullable<KyvernoSpec['validationFailureActionOverrides']>

/** True if the rule denies where no override applies. */
export function isEnforcedByDefault({ validate }: ValidateRule, spec: KyvernoSpec): boolean {
  return isEnforce(validate.failureAction ?? spec.validationFailureAction)
}

/**
 * Where a rule denies. Kyverno first picks the rules to enforce, and then asks each one that failed
 * for its action. The two steps rank the overrides of the spec differently, and both have to agree.
 */
export function translateActions(rule: ValidateRule, spec: KyvernoSpec, scope: Scope, at: Origin) {
  const { failureAction, failureActionOverrides: own = [] } = rule.validate
  const withOwn = (otherwise: Formula) =>
    override(own, otherwise, scope, at.at('validate', 'failureActionOverrides'))
  const withSpec = (otherwise: Formula) =>
    override(
      spec.validationFailureActionOverrides ?? [],
      otherwise,
      scope,
      at.root('spec', 'validationFailureActionOverrides'),
    )
  const byDefault = isEnforcedByDefault(rule, spec)
  const isPicked = own.length > 0 ? withOwn(byDefault) : withSpec(byDefault)
  return and(isPicked, withOwn(failureAction === undefined ? withSpec(byDefault) : byDefault))
}

/** The first override that fits decides. None fits an object without a namespace. */
function override(overrides: Overrides, otherwise: Formula, scope: Scope, at: Origin): Formula {
  return overrides.reduceRight((rest, { action, namespaces = [], namespaceSelector }, index) => {
    const origin = at.at(index)
    if (namespaces.length > 0 === (namespaceSelector !== undefined))
      refuse('an override with both or neither of namespaces and namespaceSelector', origin)
    const isThere = namespaceSelector
      ? selectsNamespace(namespaceSelector, scope, origin)
      : fromCel(fitsCel(printValue(getNamespace(scope)), namespaces))
    const fits = and(hasNamespace(scope), not(isForNamespace(scope, origin)), isThere)
    return branch(fits, isEnforce(action), rest)
  }, otherwise)
}
