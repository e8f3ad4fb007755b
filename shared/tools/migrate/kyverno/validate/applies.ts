import { APPLIES, APPLIES_TO_USER } from '#shared/tools/migrated-conditions.ts'
import { or as orCel } from '../../expression.ts'
import type { Formula } from './cel/formula.ts'
import { and, not } from './cel/logic.ts'
import { toCel } from './cel/shorten.ts'
import { ensureTypes } from './cel/typed.ts'
import { copyCelPreconditions } from './cel-rule.ts'
import {
  isNotPublic,
  isWrittenByKubelets,
  listFilterConditions,
  targetsAnyKind,
} from './default-filters.ts'
import type { Named } from './plan.ts'
import { bindRepeated, type Scope } from './scope.ts'
import { type Source, translateFilters, translatePreconditions } from './source.ts'

// A policy with a match condition gets a webhook of its own, which costs the API server one more
// call per request. So a rule's conditions become policy variables wherever possible.

/** The parts that restrict a policy to the requests which its Kyverno rule applies to. */
export interface Application {
  matchConditions: Named[]
  /** Wraps a validation's expression so that it passes where the rule does not apply. */
  guard: (expression: string) => string
  /** The YAML comments for the variables that hold the conditions, keyed by their CEL. */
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
 * Rules for these kinds always get match conditions, so that the API server sends only the requests
 * that the rule applies to. Otherwise other Secrets would leave the cluster, and an outage would
 * block the endpoint updates of every Service.
 */
const SPARED_KINDS = { '': 'Endpoints Secret', 'discovery.k8s.io': 'EndpointSlice' }

const ABOUT_REQUEST =
  'True if the rule applies to this request. A match condition would need an extra webhook call.'
const ABOUT_PUBLIC = 'By default, Kyverno skips kube-public.'
const ABOUT_USER = 'True if the rule applies to this user.'

/**
 * Translates `match`, `exclude`, the preconditions and Kyverno's default filters. `where` selects
 * the requests that get this policy's action, for a rule whose action depends on the namespace.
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

/**
 * Puts the conditions into policy variables, and returns a guard that reads them. `inline` has the
 * same conditions as `parts`, written without variables.
 */
function toVariables(source: Source, scope: Scope, inline: Parts, parts: Parts): Application {
  // Audits and scans do not know the user. Conditions on the user therefore come last, so that the
  // other terms can decide the result without them.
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
  const isSpared = targetsAnyKind(targets, SPARED_KINDS) || isWrittenByKubelets(targets)
  return isSpared || hasAnnotations
}

/**
 * Guards an expression with the `celPreconditions`. It uses `?:` because an error in them must
 * deny, and `||` would ignore the error for an object that passes.
 */
function addCelPreconditions(source: Source, scope: Scope): Application['guard'] {
  const all = copyCelPreconditions(source, scope).map(({ expression }) => expression)
  if (all.length === 0) return (expression) => expression
  const joined = (all.length > 1 ? all.map(enclose) : all).join(' &&\n')
  const variable = scope.names.define('preconditions', joined)
  return (expression) => `${variable} ?\n${enclose(expression)} : true`
}

/**
 * Puts the user's own CEL in parentheses. It is not reformatted, since it may have comments and
 * multi-line strings.
 */
function enclose(cel: string): string {
  return cel.includes('//') ? `(${cel}\n)` : `(${cel})`
}

/** Match conditions for the formulas that are not always true. */
export function toConditions(formulas: Parts): Named[] {
  return Object.entries(formulas)
    .map(([name, formula]) => ({ name, expression: ensureTypes(bindRepeated(toCel(formula))) }))
    .filter(({ expression }) => expression !== 'true')
}
