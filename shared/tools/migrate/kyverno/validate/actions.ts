import { textAt } from '#shared/json/fields.ts'
import type { Origin } from '../../notes.ts'
import { fitsCel, hasWildcard } from '../../wildcards.ts'
import { isEnforce } from '../actions.ts'
import type { KyvernoSpec } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, fromCel } from './cel/logic.ts'
import { hasNamespace, isForNamespace, selectsNamespace } from './match.ts'
import { getNamespace } from './request.ts'
import type { Scope } from './scope.ts'
import type { ValidateRule } from './shapes.ts'
import { throwUntranslatable } from './untranslatable.ts'
import { printValue } from './values.ts'

type Overrides = NonNullable<KyvernoSpec['validationFailureActionOverrides']>

/** True if the rule denies where no override applies. */
export function isEnforcedByDefault({ validate }: ValidateRule, spec: KyvernoSpec): boolean {
  return isEnforce(validate.failureAction ?? spec.validationFailureAction)
}

/**
 * Returns a formula for the requests on which the rule is enforced. Kyverno first picks the rules
 * to enforce, and then looks up the action of each rule that failed. The two steps rank the spec's
 * overrides differently, and a request is denied only if both say Enforce.
 */
export function translateActions(rule: ValidateRule, spec: KyvernoSpec, scope: Scope, at: Origin) {
  const { failureAction, failureActionOverrides: own = [] } = rule.validate
  const ofSpec = spec.validationFailureActionOverrides ?? []
  const specAt = at.root('spec', 'validationFailureActionOverrides')
  // A policy with match conditions has a webhook of its own, in which Kyverno does not pick rules
  // by their action. Such a policy can be translated only if it has a single action.
  const actions = spec.rules.map((each) =>
    isEnforce(textAt(each, 'validate', 'failureAction') ?? spec.validationFailureAction),
  )
  const isMixed = new Set(actions).size > 1 || own.length + ofSpec.length > 0
  if (spec.webhookConfiguration?.matchConditions?.length && isMixed)
    throwUntranslatable(
      'a policy with matchConditions and several failure actions',
      at.root('spec', 'webhookConfiguration'),
    )
  if (own.length + ofSpec.length > 0 && isForNamespace(scope, at) !== false)
    throwUntranslatable('an override of the failure action for a rule that matches Namespaces')
  if (ofSpec.some(({ namespaceSelector }) => namespaceSelector))
    specAt.report(
      'note',
      'Kyverno evaluates these selectors only if another enforced policy has one: check that they work today',
    )
  const ownAt = at.at('validate', 'failureActionOverrides')
  const byDefault = isEnforcedByDefault(rule, spec)
  const pick = (overrides: Overrides, origin: Origin) =>
    branch(hasNamespace(scope), () => override(overrides, byDefault, scope, origin), byDefault)
  const isPicked = own.length > 0 ? pick(own, ownAt) : pick(ofSpec, specAt)
  const withoutOwn =
    failureAction === undefined ? override(ofSpec, byDefault, scope, specAt) : byDefault
  return and(isPicked, override(own, withoutOwn, scope, ownAt))
}

/** The first override that fits decides. */
function override(overrides: Overrides, otherwise: Formula, scope: Scope, at: Origin): Formula {
  return overrides.reduceRight((rest, { action, namespaces = [], namespaceSelector }, index) => {
    const origin = at.at(index)
    if (namespaces.length > 0 === (namespaceSelector !== undefined))
      throwUntranslatable(
        'an override with both or neither of namespaces and namespaceSelector',
        origin,
      )
    if (hasWildcard(JSON.stringify(namespaceSelector ?? {})))
      throwUntranslatable('a wildcard in the selector of an override', origin)
    const fits = namespaceSelector
      ? selectsNamespace(namespaceSelector, scope, origin)
      : fromCel(fitsCel(printValue(getNamespace(scope)), namespaces))
    return branch(fits, isEnforce(action), rest)
  }, otherwise)
}
