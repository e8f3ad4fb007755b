import { APPLIES, APPLIES_TO_USER } from '#shared/tools/migrated-conditions.ts'
import { or as orCel } from '../../expression.ts'
import type { Formula } from './cel/formula.ts'
import { and, not } from './cel/logic.ts'
import { toCel } from './cel/shorten.ts'
import { ensureTypes } from './cel/typed.ts'
import { copyCelPreconditions } from './cel-rule.ts'
import {
  isAmong,
  isNotPublic,
  isWrittenByKubelets,
  listFilterConditions,
} from './default-filters.ts'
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
  /** What a reader should know of the variables that hold the conditions, by their CEL. */
  comments: ReadonlyMap<string, string>
}

/** Conditions by name. */
type Parts = Readonly<Record<string, Formula>>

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

const ABOUT_REQUEST =
  'The rule is for this request. As a match condition, this would cost a further call.'
const ABOUT_PUBLIC = 'By default, Kyverno skips kube-public.'
const ABOUT_USER = 'The rule is for this user.'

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
  where: Parts,
): Application {
  const ofWebhook = source.parent.spec.webhookConfiguration?.matchConditions ?? []
  const needed = [
    ...listFilterConditions(source.rule, inline.targets),
    ...ofWebhook.map(({ expression }, index) => ({ name: `webhook-${index + 1}`, expression })),
  ]
  const parts = listParts(source, inline, where)
  if (needed.length > 0 || needsMatchConditions(source, inline)) {
    const matchConditions = [
      ...toConditions(parts),
      ...needed,
      ...copyCelPreconditions(source, inline),
    ]
    return { matchConditions, guard: (expression) => expression, comments: new Map() }
  }
  return toVariables(source, scope, parts, listParts(source, scope, where))
}

/** `inline` has the same parts as `parts`, written without variables. */
function toVariables(source: Source, scope: Scope, inline: Parts, parts: Parts): Application {
  // An audit and a scan know no user. They can decide the other parts if the user is asked for last.
  const aboutUser = Object.entries(inline).filter(([, each]) => /\buserInfo\b/.test(toCel(each)))
  const others = Object.entries(parts).filter(([name]) => aboutUser.every(([key]) => key !== name))
  const comments = new Map<string, string>()
  const negate = (name: string, some: [string, Formula][], comment: string) => {
    const cel = ensureTypes(bindRepeated(toCel(and(...some.map(([, each]) => each)))))
    comments.set(cel, comment)
    return cel === 'true' ? [] : [`!${scope.names.define(name, cel)}`]
  }
  const filters = parts['not-kube-public'] === true ? [] : [ABOUT_PUBLIC]
  const before = negate(APPLIES, others, [ABOUT_REQUEST, ...filters].join('\n'))
  const after = negate(APPLIES_TO_USER, aboutUser, ABOUT_USER)
  const withPreconditions = addCelPreconditions(source, scope)
  const guard = (expression: string) => {
    if (!source.rule.validate.cel) return orCel([...before, expression, ...after])
    const checked = withPreconditions(expression)
    if (before.length + after.length === 0) return checked
    return [...before, enclose(checked), ...after].join(' ||\n')
  }
  return { matchConditions: [], guard, comments }
}

function listParts(source: Source, scope: Scope, where: Parts) {
  const { rule, parent, ignoresErrors } = source
  const { isTrue, isFalse } = translatePreconditions(source, scope)
  return {
    ...translateFilters(source, scope),
    ...where,
    preconditions: ignoresErrors ? isTrue : not(isFalse),
    'not-kube-public': parent.namespace !== undefined || isNotPublic(rule, scope),
  }
}

function needsMatchConditions({ rule }: Source, { targets }: Scope): boolean {
  // An audit annotation is recorded for every request that a policy matches.
  const hasAnnotations = (rule.validate.cel?.auditAnnotations ?? []).length > 0
  const isSpared = isAmong(targets, SPARED_KINDS) || isWrittenByKubelets(targets)
  return isSpared || hasAnnotations
}

/** An error in `celPreconditions` denies, and `||` would drop it for an object that passes. */
function addCelPreconditions(source: Source, scope: Scope): Application['guard'] {
  const all = copyCelPreconditions(source, scope).map(({ expression }) => expression)
  if (all.length === 0) return (expression) => expression
  const joined = (all.length > 1 ? all.map(enclose) : all).join(' &&\n')
  const variable = scope.names.define('preconditions', joined)
  return (expression) => `${variable} ?\n${enclose(expression)} : true`
}

/** The user's own CEL is not formatted, since it may have comments and strings of several lines. */
function enclose(cel: string): string {
  return cel.includes('//') ? `(${cel}\n)` : `(${cel})`
}

/** Match conditions for the formulas that are not always true. */
export function toConditions(formulas: Parts): Named[] {
  return Object.entries(formulas)
    .map(([name, formula]) => ({ name, expression: ensureTypes(bindRepeated(toCel(formula))) }))
    .filter(({ expression }) => expression !== 'true')
}
