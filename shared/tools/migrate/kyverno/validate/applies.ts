import { or as orCel } from '../../expression.ts'
import type { Formula } from './cel/formula.ts'
import { and, not } from './cel/logic.ts'
import { toCel } from './cel/shorten.ts'
import { ensureTypes } from './cel/typed.ts'
import { copyCelPreconditions } from './cel-rule.ts'
import { isAmong, isNotPublic, isNotTerminating, listFilterConditions } from './default-filters.ts'
import type { Named } from './plan.ts'
import { bindRepeated, type Scope } from './scope.ts'
import { type Source, translateFilters, translatePreconditions } from './source.ts'

// A policy with a match condition gets a webhook of its own, and the API server calls each webhook
// for every request that it matches. So the conditions of a rule become a variable where they can.

/** How a policy keeps to the requests that its rule is for. */
export interface Application {
  matchConditions: Named[]
  /** Makes the expression of a validation true for the other requests. */
  guard: (expression: string) => string
}

/** The scopes of a policy's validations, and of its match conditions, which have no variables. */
interface Scopes {
  scope: Scope
  inline: Scope
}

/**
 * Of these, the API server should send no more than a rule is for. Secrets would leave the cluster,
 * and without endpoints no Service follows its Pods during an outage.
 */
const SPARED_KINDS = { '': 'Endpoints Secret', 'discovery.k8s.io': 'EndpointSlice' }

/**
 * Translates `match`, `exclude`, the preconditions and Kyverno's default filters. `where` is the
 * part of the requests that gets the policy's action.
 *
 * @example
 * exclude: { any: [{ resources: { namespaces: [lab] } }] }
 * // variables.applies: request.namespace != 'lab'
 * // each validation:   !variables.applies || …
 */
export function translateApplication(
  source: Source,
  { scope, inline }: Scopes,
  where: Readonly<Record<string, Formula>>,
): Application {
  const ofWebhook = source.parent.spec.webhookConfiguration?.matchConditions ?? []
  const needed = [
    ...listFilterConditions(inline.targets),
    ...ofWebhook.map(({ expression }, index) => ({ name: `webhook-${index + 1}`, expression })),
  ]
  const parts = listParts(source, inline, where)
  if (needed.length > 0 || needsMatchConditions(source, inline)) {
    const matchConditions = [
      ...toConditions(parts),
      ...needed,
      ...copyCelPreconditions(source, inline),
    ]
    return { matchConditions, guard: (expression) => expression }
  }
  // An audit knows no user. It can still decide the other parts if they have a variable of their own.
  const aboutUser = Object.entries(parts).filter(([, each]) => /\buserInfo\b/.test(toCel(each)))
  const others = Object.entries(listParts(source, scope, where)).filter(([name]) =>
    aboutUser.every(([other]) => other !== name),
  )
  const define = (name: string, cel: string) =>
    cel === 'true' ? [] : scope.names.define(name, cel)
  const join = (some: [string, Formula][]) => toCel(and(...some.map(([, each]) => each)))
  const skips = [
    define('applies', ensureTypes(join(others))),
    define('appliesToUser', ensureTypes(bindRepeated(join(aboutUser)))),
  ].flat()
  const skipped = skips.map((variable) => `!${variable}`)
  if (source.rule.validate.cel)
    return { matchConditions: [], guard: guardCopy(source, scope, skipped) }
  return { matchConditions: [], guard: (expression) => orCel([...skipped, expression]) }
}

function listParts(source: Source, scope: Scope, where: Readonly<Record<string, Formula>>) {
  const { rule, parent, ignoresErrors } = source
  const { isTrue, isFalse } = translatePreconditions(source, scope)
  const choosesNamespace =
    parent.namespace !== undefined || JSON.stringify(rule.match).includes('kube-public')
  return {
    ...translateFilters(source, scope),
    ...where,
    preconditions: ignoresErrors ? isTrue : not(isFalse),
    'not-kube-public': choosesNamespace || isNotPublic(scope),
    'not-terminating': isNotTerminating(scope),
  }
}

function needsMatchConditions({ rule }: Source, { targets, operations }: Scope): boolean {
  // A kubelet can then finish deletions during an outage, and a new Pod costs no further call.
  const isAboutOldPods = isAmong(targets, { '': 'Pod' }) && operations.join() === 'DELETE'
  // An audit annotation is recorded for every request that a policy matches.
  const hasAnnotations = (rule.validate.cel?.auditAnnotations ?? []).length > 0
  return isAmong(targets, SPARED_KINDS) || isAboutOldPods || hasAnnotations
}

/** The user's own CEL is only put in parentheses, since it may have comments and long strings. */
function guardCopy(source: Source, scope: Scope, skipped: readonly string[]): Application['guard'] {
  const enclose = (cel: string) => (cel.includes('//') ? `(${cel}\n)` : `(${cel})`)
  const all = copyCelPreconditions(source, scope).map(({ expression }) => expression)
  const joined = (all.length > 1 ? all.map(enclose) : all).join(' &&\n')
  const preconditions = joined && scope.names.define('preconditions', joined)
  return (expression) => {
    // An error in `celPreconditions` denies, and `||` would drop it for an object that passes.
    const checked = preconditions ? `${preconditions} ?\n${enclose(expression)} : true` : expression
    return skipped.length > 0 ? [...skipped, enclose(checked)].join(' ||\n') : checked
  }
}

/** Match conditions for the formulas that are not always true. */
export function toConditions(formulas: Readonly<Record<string, Formula>>): Named[] {
  return Object.entries(formulas)
    .map(([name, formula]) => ({ name, expression: ensureTypes(bindRepeated(toCel(formula))) }))
    .filter(({ expression }) => expression !== 'true')
}
