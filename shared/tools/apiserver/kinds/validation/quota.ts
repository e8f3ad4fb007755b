import type { KindCheck, ObjectField } from './field.ts'
import { checkQuantity, isQuotaResource, resourceNameErrors } from './pod/resources.ts'
import { internal } from './printed.ts'

const OF_PODS = /^(pods|((requests|limits)\.)?(cpu|memory))$/

/** The standard resources that a quota with each scope may limit. */
const SCOPES = new Map([
  ['Terminating', OF_PODS],
  ['NotTerminating', OF_PODS],
  ['BestEffort', /^pods$/],
  ['NotBestEffort', OF_PODS],
  ['PriorityClass', OF_PODS],
  ['CrossNamespacePodAffinity', OF_PODS],
  ['VolumeAttributesClass', /^(persistentvolumeclaims|requests\.storage)$/],
])
const SELECTOR = { MatchExpressions: { ScopeName: '', Operator: '', Values: null } }

export const checkQuota: KindCheck = (quota, old) => {
  const spec = quota.at('spec')
  for (const [name, amount] of spec.at('hard').entries) {
    amount.satisfies(resourceNameErrors, name)
    if (!name.includes('/') && !isQuotaResource(name))
      amount.invalid('must be a standard resource for quota', name)
    checkQuantity(name, amount)
  }
  const limited = spec.at('hard').keys.filter(isQuotaResource)
  const scopes = spec.at('scopes')
  const named = new Set(scopes.texts)
  for (const scope of named) {
    if (!SCOPES.has(scope)) scopes.invalid('unsupported scope')
    checkApplies(scope, limited, scopes)
  }
  checkOpposites(named, scopes)
  checkScopeSelector(spec, limited)
  const before = new Set(old.at('spec').at('scopes').texts)
  if (old.isSet && (before.size !== named.size || scopes.texts.some((scope) => !before.has(scope))))
    scopes.invalid('field is immutable')
}

function checkApplies(scope: string, limited: readonly string[], reported: ObjectField): void {
  if (limited.some((name) => SCOPES.get(scope)?.test(name) === false))
    reported.invalid('unsupported scope applied to resource')
}

function checkOpposites(scopes: ReadonlySet<string>, reported: ObjectField): void {
  if (['BestEffort', 'Terminating'].some((scope) => scopes.has(scope) && scopes.has(`Not${scope}`)))
    reported.invalid('conflicting scopes')
}

function checkScopeSelector(spec: ObjectField, limited: readonly string[]): void {
  const terms = spec.at('scopeSelector').at('matchExpressions')
  const whole = terms.holding(internal(spec.at('scopeSelector').value, SELECTOR))
  for (const term of terms.items.map((item) => item.movedTo(terms.path))) {
    const scope = term.at('scopeName')
    if (!SCOPES.has(scope.text)) scope.invalid('unsupported scope')
    checkApplies(scope.text, limited, whole)
    checkScopeOperator(term)
  }
  checkOpposites(terms.column('scopeName'), terms.holding(spec.at('scopes').value))
}

function checkScopeOperator(term: ObjectField): void {
  const [scope, operator, values] = [
    term.at('scopeName').text,
    term.at('operator'),
    term.at('values'),
  ]
  if (SCOPES.has(scope) && !scope.endsWith('Class') && operator.text !== 'Exists') {
    operator.invalid(
      "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity",
    )
  }
  if (['In', 'NotIn'].includes(operator.text))
    values.require(
      "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector",
    )
  else if (['Exists', 'DoesNotExist'].includes(operator.text))
    values.ifFilled?.invalid(
      "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector",
    )
  else operator.invalid('not a valid selector operator')
}
