import type { Origin } from '../../notes.ts'
import type { SourceSelector } from '../../terms.ts'
import type { Parent } from '../policy.ts'
import { hasVariables } from '../shapes.ts'
import { isEnforcedByDefault, translateActions } from './actions.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, not, or } from './cel/logic.ts'
import { Names } from './cel/names.ts'
import { simplify, toCel } from './cel/shorten.ts'
import { copyCel } from './cel-rule.ts'
import { toVerdict, translateDeny, translatePatterns, type Verdict } from './checks.ts'
import { type Outcome, translateConditions } from './conditions.ts'
import { listFilteredRules, listKubeletConditions } from './default-filters.ts'
import { translateExceptions } from './exceptions.ts'
import { translateForeach } from './foreach.ts'
import { translateMatch } from './match.ts'
import type { Named, ValidatingPlan } from './plan.ts'
import { translatePodSecurity } from './pod-security.ts'
import {
  bindRepeated,
  createScope,
  isOperation,
  type Requests,
  type Scope,
  toOldScope,
} from './scope.ts'
import { hoistSelector, listTargets } from './selection.ts'
import type { ValidateRule } from './shapes.ts'
import { OPERATIONS, toResourceRules } from './targets.ts'
import { refuse, Untranslatable } from './untranslatable.ts'
import { listValidations, listVariables } from './validations.ts'
import type { Use } from './values.ts'
import { withContext } from './variables.ts'

/** A rule with what it shares with the other rules of its policy. */
interface Source {
  rule: ValidateRule
  parent: Parent
  at: Origin
  hoisted: SourceSelector | undefined
  /** `failurePolicy: Ignore`, with which Kyverno admits where a rule ends in an error. */
  ignoresErrors: boolean
}

/** One plan for a rule; two where its action depends on the namespace. */
export function planRule(rule: ValidateRule, name: string, parent: Parent, at: Origin) {
  if (hasVariables([rule.match, rule.exclude]))
    throw new Untranslatable('match and exclude cannot have variables', at.at('match'))
  const { spec } = parent
  const failurePolicy = spec.webhookConfiguration?.failurePolicy ?? spec.failurePolicy
  const { targets, hoisted } = hoistSelector(rule, listTargets(rule, parent, at), at)
  const source = { rule, parent, at, hoisted, ignoresErrors: failurePolicy === 'Ignore' }
  const requests = findRequests(source, {
    targets,
    operations: [],
    version: parent.settings.kyvernoVersion,
  })
  const enforced = simplify(translateActions(rule, spec, createScope(requests, new Names()), at))
  const plan = (action: 'Deny' | 'Audit', where: Formula, ownName: string): ValidatingPlan => ({
    ...translateRule(source, requests, where, action === 'Deny'),
    name: ownName,
    namespace: parent.namespace,
    origin: at,
    rule: rule.name,
    parent,
    actions: action === 'Audit' && spec.emitWarning ? ['Audit', 'Warn'] : [action],
    failurePolicy,
    namespaceSelector: hoisted,
    excludeResourceRules: listFilteredRules(requests.targets),
    resourceRules: toResourceRules(requests.targets),
  })
  const namesDeletion = JSON.stringify(rule).includes('DELETE')
  if (enforced !== false && requests.operations.includes('DELETE') && !namesDeletion) {
    const message =
      'as in Kyverno, an object that fails this rule cannot be deleted: to allow that, set operations: [CREATE, UPDATE]'
    at.at('match').report('note', message)
  }
  if (typeof enforced === 'boolean') return [plan(enforced ? 'Deny' : 'Audit', true, name)]
  return [plan('Deny', enforced, name), plan('Audit', not(enforced), `${name}-audit`)]
}

/** The targets and operations for which the rule can fail. No others need the functions. */
function findRequests(source: Source, all: Requests): Requests {
  const scopeOf = (targets: Requests['targets'], operation: Requests['operations'][number]) =>
    withContext(
      createScope({ ...all, targets, operations: [operation] }, new Names(new Map())),
      source.rule.context,
    )
  const matched = all.targets.map((target) => ({
    ...target,
    operations: target.operations.filter((each) => {
      const { match, exclude } = translateScope(source, scopeOf([target], each))
      return and(match, exclude) !== false
    }),
  }))
  const operations = OPERATIONS.filter((operation) => {
    const targets = matched.filter((each) => each.operations.includes(operation))
    return targets.length > 0 && canFail(source, scopeOf(targets, operation))
  })
  const targets = matched
    .map((target) => ({
      ...target,
      operations: target.operations.filter((each) => operations.includes(each)),
    }))
    .filter((target) => target.operations.length > 0)
  if (targets.length > 0) return { ...all, targets, operations }
  throw new Untranslatable(
    'this rule denies no request that a webhook can get, so it needs no policy',
  )
}

function canFail(source: Source, scope: Scope): boolean {
  const { isTrue, isDecided } = translatePreconditions(source, scope)
  if (isDecided !== true && !source.ignoresErrors) return true
  if (isTrue === false) return false
  if (source.rule.validate.cel) return true
  const { checks, hasError } = translateVerdict(source, scope)
  const fails = or(...checks.map(({ holds }) => not(holds)), !source.ignoresErrors && hasError)
  return simplify(and(isTrue, fails)) !== false
}

function translateScope({ rule, at, hoisted }: Source, scope: Scope) {
  const match = translateMatch(rule.match, scope, at.at('match'), { hoisted })
  return {
    match,
    exclude: not(match && translateMatch(rule.exclude ?? {}, scope, at.at('exclude'))),
  }
}

function translatePreconditions({ rule, at }: Source, scope: Scope): Outcome {
  return translateConditions(rule.preconditions, scope, at.at('preconditions'))
}

function translateVerdict({ rule, at: ruleAt }: Source, scope: Scope): Verdict {
  const { validate } = rule
  const at = ruleAt.at('validate')
  for (const field of ['assert', 'manifests'] as const) {
    if (Object.keys(validate[field] ?? {}).length > 0) refuse(`validate.${field}`, at.at(field))
  }
  if (validate.podSecurity)
    return translatePodSecurity(validate.podSecurity, scope, at.at('podSecurity'))
  if (validate.cel) return toVerdict([])
  if (validate.deny) return translateDeny(validate.deny, scope, at.at('deny'))
  if (validate.pattern === undefined && validate.anyPattern === undefined)
    return translateForeach(validate.foreach ?? [], scope, at)
  if (scope.targets.some(({ type }) => !type.getField?.('metadata')?.isRequired))
    refuse('a pattern for this subresource', at)
  const judge = (admits: Use) => branch(isOperation(scope, 'DELETE'), true, () => admits(scope.pod))
  return translatePatterns(validate, judge, scope, at)
}

function translateRule(source: Source, requests: Requests, where: Formula, isDeny: boolean) {
  const { rule, parent, at, ignoresErrors } = source
  const { cel, allowExistingViolations = true } = rule.validate
  const variables = new Map((cel?.variables ?? []).map(({ name }) => [name, '']))
  const [inline, scope] = [new Names(), new Names(variables)].map((names) =>
    withContext(createScope(requests, names), rule.context),
  ) as [Scope, Scope]
  const early = translatePreconditions(source, inline)
  const verdict = translateVerdict(source, scope)
  if (ignoresErrors && (verdict.mayMisreport || (cel && rule.celPreconditions?.length)))
    refuse('this rule under failurePolicy: Ignore', at.at('validate'))
  // Kyverno cannot evaluate preconditions for the old object, and then takes it as not matched.
  const canExcuse = !cel && !rule.preconditions && isEnforcedByDefault(rule, parent.spec)
  const existing =
    isDeny && allowExistingViolations && canExcuse && isExistingViolation(source, scope)
  const copied = cel && copyCel(cel, rule, scope, inline, at.at('validate', 'cel'))
  const validations = listValidations({
    rule,
    scope,
    verdict,
    preconditions: translatePreconditions(source, scope),
    ignoresErrors,
    hasExcuse: existing !== false,
    at,
  })
  const conditions = {
    ...translateScope(source, inline),
    [isDeny ? 'enforced' : 'audited']: where,
    preconditions: ignoresErrors ? early.isTrue : not(early.isFalse),
  }
  const webhook = parent.spec.webhookConfiguration?.matchConditions ?? []
  const parts = {
    matchConditions: [
      ...toNamed(conditions),
      ...listKubeletConditions(requests.targets),
      ...webhook.map(({ expression }, index) => ({ name: `webhook-${index + 1}`, expression })),
      ...(copied?.matchConditions ?? []),
    ],
    validations: [...validations, ...(copied?.validations ?? [])],
    auditAnnotations: copied?.auditAnnotations ?? [],
  }
  const own = [...(copied?.variables ?? []), ...toNamed({ existingViolation: existing }, false)]
  return {
    ...parts,
    variables: listVariables(variables, own, parts),
    judgesEveryUpdate: isDeny && existing === false && requests.operations.includes('UPDATE'),
    // Kyverno evaluates the preconditions before it looks for an exception.
    exemptions: translateExceptions(rule, parent, inline, at).map(({ origin, applies }) => ({
      origin,
      conditions: toNamed({ match: and(ignoresErrors || early.isDecided, applies) }),
    })),
  }
}

function toNamed(formulas: Readonly<Record<string, Formula>>, neutral = true): Named[] {
  return Object.entries(formulas)
    .map(([name, formula]) => ({ name, expression: bindRepeated(toCel(formula)) }))
    .filter(({ expression }) => expression !== String(neutral))
}

/** True for an update of an object whose creation the rule would have failed. */
function isExistingViolation(source: Source, scope: Scope): Formula {
  const isUpdate = isOperation(scope, 'UPDATE')
  if (isUpdate === false) return false
  const old = toOldScope(scope)
  const [before, now] = [translateScope(source, old), translateScope(source, scope)]
  const applied = and(before.match, before.exclude)
  if (applied === false) return false
  const { rule, parent, at } = source
  const exempted = rule.validate.podSecurity ? translateExceptions(rule, parent, old, at) : []
  const failed = and(
    ...exempted.map(({ applies }) => not(applies)),
    translateVerdict(source, old).fails(),
  )
  return simplify(and(isUpdate, applied, failed), and(now.match, now.exclude))
}
