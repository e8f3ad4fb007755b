import type { Origin } from '../../notes.ts'
import type { Parent } from '../policy.ts'
import { hasVariables } from '../shapes.ts'
import { translateActions } from './actions.ts'
import { toConditions, translateApplication } from './applies.ts'
import type { Formula } from './cel/formula.ts'
import { and, not } from './cel/logic.ts'
import { Names } from './cel/names.ts'
import { simplify, toCel } from './cel/shorten.ts'
import { ensureTypes } from './cel/typed.ts'
import { copyCel } from './cel-rule.ts'
import { listNamedFilters } from './default-filters.ts'
import { translateExceptions } from './exceptions.ts'
import { isExistingViolation } from './existing.ts'
import { findRequests, splitOffDeletions } from './needed-requests.ts'
import type { ValidatingPlan } from './plan.ts'
import { listVariables } from './policy-variables.ts'
import type { Requests, Scope } from './scope.ts'
import { hoistSelector, listTargets } from './selection.ts'
import type { ValidateRule } from './shapes.ts'
import { createRuleScope, type Source, translatePreconditions } from './source.ts'
import { toResourceRules } from './targets.ts'
import { throwUntranslatable, Untranslatable } from './untranslatable.ts'
import { listValidations } from './validations.ts'

/**
 * One plan for a rule, and more if its action depends on the namespace or it checks the deletion of Pods.
 *
 * @example
 * match: { any: [{ resources: { kinds: [Service], names: [web] } }] }
 * validate: { pattern: { spec: { type: ClusterIP } } }
 * // resourceRules:     CREATE and UPDATE of services
 * // variables.applies: object.metadata.name == 'web'
 * // validation:        !variables.applies || object.spec.?type.orValue('') == 'ClusterIP'
 */
export function planRule(rule: ValidateRule, name: string, parent: Parent, at: Origin) {
  if (hasVariables([rule.match, rule.exclude]))
    throw new Untranslatable('match and exclude cannot have variables', at.at('match'))
  if (hasRoundedNumber([rule.validate, rule.preconditions, rule.context]))
    throwUntranslatable('a number of more than 15 digits')
  const { spec } = parent
  const failurePolicy = spec.webhookConfiguration?.failurePolicy ?? spec.failurePolicy
  const { targets, hoisted } = hoistSelector(rule, listTargets(rule, parent, at), at)
  const source = { rule, parent, at, hoisted, ignoresErrors: failurePolicy === 'Ignore' }
  return splitOffDeletions(findRequests(source, targets)).flatMap(({ requests, suffix }) =>
    planRequests(source, requests, `${name}${suffix}`, failurePolicy),
  )
}

function planRequests(
  source: Source,
  requests: Requests,
  name: string,
  failurePolicy: string | undefined,
): ValidatingPlan[] {
  const { rule, parent, at, hoisted } = source
  const { spec, namespace } = parent
  // Match conditions and exceptions have no variables.
  const inline = createRuleScope(source, requests, new Names())
  const enforced = simplify(translateActions(rule, spec, inline, at))
  const plan = (action: 'Deny' | 'Audit', where: Formula, ownName: string): ValidatingPlan => ({
    name: ownName,
    namespace,
    origin: at,
    rule: rule.name,
    parent,
    actions: action === 'Audit' && spec.emitWarning ? ['Audit', 'Warn'] : [action],
    failurePolicy,
    namespaceSelector: hoisted,
    resourceRules: toResourceRules(requests.targets),
    ...translateExpressions(source, inline, action === 'Deny', where),
    exemptions: listExemptions(source, inline),
  })
  addNotes(source, requests, enforced)
  if (typeof enforced === 'boolean') return [plan(enforced ? 'Deny' : 'Audit', true, name)]
  return [plan('Deny', enforced, name), plan('Audit', not(enforced), `${name}-audit`)]
}

function hasRoundedNumber(value: unknown): boolean {
  if (typeof value === 'number') return !(Math.abs(value) <= Number.MAX_SAFE_INTEGER)
  return typeof value === 'object' && Object.values(value ?? {}).some(hasRoundedNumber)
}

function addNotes({ rule, parent, at, hoisted }: Source, requests: Requests, enforced: Formula) {
  const namesDeletion = JSON.stringify(rule).includes('DELETE')
  if (enforced !== false && requests.operations.includes('DELETE') && !namesDeletion) {
    const effect = /\bobject\b/.test(JSON.stringify(rule.validate.cel ?? ''))
      ? 'this rule also applies to deletions, where object is null, so it may deny the deletion even of an object that passes'
      : 'an object that fails this rule cannot be deleted'
    const message = `as in Kyverno, ${effect}; to allow deletions, set operations: [CREATE, UPDATE]`
    at.at('match').report('note', message)
  }
  const filtered = listNamedFilters(rule, requests.targets).join(' and ')
  if (enforced !== false && filtered !== '') {
    const message = `by default, Kyverno skips ${filtered}, but this policy does not, because its rule asks for those requests; if your Kyverno skips them, exclude them from the policy`
    at.at('match').report('note', message)
  }
  const readsNamespace = /\bnamespaceObject\b/.test(
    JSON.stringify([rule.validate.cel, rule.celPreconditions]),
  )
  if (readsNamespace || (hoisted && parent.namespace !== undefined))
    at.report('note', 'this reads the namespace, which needs clusters[].api in the config')
}

/** Translates the CEL of one policy. `where` selects the requests that get its action. */
function translateExpressions(source: Source, inline: Scope, isDeny: boolean, where: Formula) {
  const { rule } = source
  const defined = new Map((rule.validate.cel?.variables ?? []).map(({ name }) => [name, '']))
  const scope = createRuleScope(source, inline, new Names(defined))
  const copied = copyCel(source, scope)
  const action = { [isDeny ? 'enforced' : 'audited']: where }
  const { matchConditions, guard, comments } = translateApplication(
    source,
    { scope, inline },
    action,
  )
  const existing = ensureTypes(toCel(isDeny && isExistingViolation(source, scope)))
  const validations = [
    ...listValidations(source, scope, existing !== 'false'),
    ...copied.validations,
  ]
  const parts = {
    matchConditions,
    validations: validations.map((each) => ({ ...each, expression: guard(each.expression) })),
    auditAnnotations: copied.auditAnnotations,
  }
  const deniesUpdates = isDeny && scope.operations.includes('UPDATE')
  const variables = listVariables(
    { defined, copied: copied.variables, existing, deniesUpdates, comments },
    parts,
  )
  return { ...parts, variables }
}

/**
 * Translates a rule's exceptions. Kyverno evaluates the preconditions first, so an exception does
 * not exempt a request for which they end in an error.
 */
function listExemptions(source: Source, inline: Scope): ValidatingPlan['exemptions'] {
  const { rule, parent, at, ignoresErrors } = source
  const isReached = ignoresErrors || translatePreconditions(source, inline).isDecided
  return translateExceptions(rule, parent, inline, at).map(({ applies, ...exception }) => ({
    ...exception,
    conditions: toConditions({ match: and(isReached, applies) }),
  }))
}
