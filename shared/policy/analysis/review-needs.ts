import { ruleMismatch } from '../../admission/rule.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { hasNames } from '../match.ts'
import { selectsAll } from '../selector.ts'
import type { CompiledCondition, CompiledPolicy, MatchConstraints, ResourceRule } from '../types.ts'
import { presenceOf } from './fields.ts'
import { type Group, isSingle } from './groups.ts'
import type { ReviewedPolicy } from './members.ts'
import { Monotonicity } from './monotonicity.ts'
import { imagesInput, REVIEW_INPUT } from './review-input.ts'
import { CONSTANT, type Direction, FAILS, isMonotone, opaque, type Summary } from './summary.ts'

/** Whether ImageReviews can decide a policy. */
export interface ReviewNeeds {
  /** The policy is about requests that are reviewed. */
  isAsked: boolean
  /** Each need once. A policy that has any cannot be decided by a review. */
  needs: readonly ReviewNeed[]
  /** Its match conditions depend on images, so an error in them may not happen for the real Pod. */
  isAskedByImages?: true
}

const KINDS = 'the kind of container of each image'
const OMITTED = 'the images that a Pod has already'

/** Something a policy needs that no ImageReview carries. */
interface ReviewNeed {
  /** Where in the policy: `spec.validations[0].expression`. */
  path: string
  /** What it is there: `object.metadata.labels`. */
  what: string
}

/** A request that the API server sends a review for, and the images that the review leaves out. */
interface Reviewed {
  operation: string
  resource: string
  omits?: Group
}

const CREATION: Reviewed = { operation: 'CREATE', resource: 'pods' }
const UPDATES: readonly Reviewed[] = [
  { operation: 'UPDATE', resource: 'pods', omits: 'ephemeral' },
  { operation: 'UPDATE', resource: 'pods/ephemeralcontainers', omits: 'workload' },
]

/**
 * What a policy needs that no ImageReview carries. A review has a namespace, some annotations and
 * images, without the list that each is in; that of an update has only one group of the images.
 *
 * @param enabled the names of the cluster's exceptions; all of them when absent
 */
export function reviewNeeds(policy: ReviewedPolicy, enabled?: ReadonlySet<string>): ReviewNeeds {
  const ofConstraints = constraintNeeds(policy.matchConstraints)
  if (ofConstraints === undefined) return { isAsked: false, needs: [] }
  const needs = new ExpressionNeeds(policy)
  // A policy that skips the review must skip the Pod; an exception for the review must cover the
  // Pod.
  const isAskedByImages = needs.conditions('spec', policy.matchConditions, 'decreasing')
  for (const { name, matchConditions } of policy.exceptions) {
    if (enabled?.has(name) === false) continue
    const varies = needs.conditions(`exception ${name}: spec`, matchConditions, 'increasing')
    if (varies) needs.names.set('exceptions', { ...CONSTANT, direction: 'unknown' })
  }
  const extractors = policy.images.map(
    ({ name, expression, isBuiltIn }, index): [string, Group] => [
      name,
      isBuiltIn
        ? 'workload'
        : needs.separable(`spec.images[${index}].expression`, expression, 'decreasing'),
    ],
  )
  needs.names.set('images', imagesInput(extractors))
  for (const [index, attestor] of policy.attestors.entries()) {
    if (attestor.kind !== 'unresolved') continue
    for (const [which, { expression }] of attestor.expressions.entries()) {
      const path = `spec.attestors[${index}].expressions[${which}].expression`
      needs.monotone(path, expression, 'constant')
    }
  }
  for (const [index, { expression, messageExpression }] of policy.validations.entries()) {
    const path = `spec.validations[${index}]`
    needs.separable(`${path}.expression`, expression, 'increasing')
    if (messageExpression) needs.carried(`${path}.messageExpression`, messageExpression)
  }
  for (const [index, { valueExpression }] of policy.auditAnnotations.entries()) {
    needs.carried(`spec.auditAnnotations[${index}].valueExpression`, valueExpression)
  }
  const all = [...ofConstraints, ...needs.found.values()]
  // A policy that does not ask for volumes by name leaves them to its webhooks.
  if (policy.images.some(({ isNamed }) => isNamed))
    all.push({ path: 'spec', what: 'images.imageVolumes' })
  return { isAsked: true, needs: all, ...(isAskedByImages && { isAskedByImages }) }
}

/** Each method states a requirement on expressions, and records a need where it is not met. */
class ExpressionNeeds {
  readonly found = new Map<string, ReviewNeed>()
  readonly names = new Map(REVIEW_INPUT)
  readonly #analysis: Monotonicity
  readonly #omitted: readonly Group[]

  constructor({ variables, matchConstraints }: CompiledPolicy) {
    this.#omitted = omittedGroups(matchConstraints)
    this.#analysis = new Monotonicity(variables, {
      names: this.names,
      onVariable: (index, missing) => this.#add(`spec.variables[${index}].expression`, missing),
    })
  }

  /** It reads only what a review carries. */
  carried(path: string, { ast }: CheckedExpression): Summary {
    const summary = this.#analysis.of(ast)
    this.#add(path, opaque([summary]).missing)
    return summary
  }

  /** It also moves in one direction only, and copes with the fields that a Pod may lack. */
  monotone(path: string, expression: CheckedExpression, direction: Direction): Summary {
    const summary = this.carried(path, expression)
    this.#add(path, summary.assumes.map(presenceOf))
    if (!isMonotone(summary, direction)) this.#add(path, [KINDS])
    return summary
  }

  /** It is monotone, and can be evaluated for each group of images alone. */
  separable(path: string, expression: CheckedExpression, direction: Direction): Group {
    const { group } = this.monotone(path, expression, direction)
    if (group === 'joint' && this.#omitted.length > 0) this.#add(path, [OMITTED])
    return group
  }

  /** They are monotone, and read no images that a review omits. Returns whether images affect any. */
  conditions(path: string, conditions: readonly CompiledCondition[], allowed: Direction): boolean {
    const vary = conditions.map(({ expression }, index) => {
      const at = `${path}.matchConditions[${index}].expression`
      const { direction, fails, group } = this.monotone(at, expression, allowed)
      const isOmitted = this.#omitted.some((each) => each === group || !isSingle(group))
      if (group !== undefined && isOmitted) this.#add(at, [OMITTED])
      return direction !== 'constant' || fails > FAILS.alike
    })
    return vary.includes(true)
  }

  #add(path: string, needs: readonly string[]): void {
    for (const what of needs) this.found.set(`${path}: ${what}`, { path, what })
  }
}

/** The fields that the constraints need, or undefined if they match no reviewed request. */
function constraintNeeds(constraints: MatchConstraints): ReviewNeed[] | undefined {
  const { resourceRules, excludeResourceRules, objectSelector } = constraints
  const need = (key: string, what: string) => ({ path: `spec.matchConstraints.${key}`, what })
  const request = [CREATION, ...UPDATES].find((each) => matches(constraints, each))
  if (request === undefined) return undefined
  const first = `resourceRules[${resourceRules.findIndex((rule) => isAbout(rule, request))}]`
  if (request !== CREATION) return [need(first, `${request.operation} of ${request.resource}`)]

  const named = excludeResourceRules.flatMap((rule, index) =>
    isAbout(rule, CREATION) ? [`excludeResourceRules[${index}]`] : [],
  )
  if (!coversAll(resourceRules, CREATION)) named.unshift(first)
  const needs = named.map((rule) => need(`${rule}.resourceNames`, 'names of Pods'))
  return selectsAll(objectSelector) ? needs : [...needs, need('objectSelector', 'labels of Pods')]
}

/** The groups of images that are left out of the review of some update that the constraints match. */
function omittedGroups(constraints: MatchConstraints): Group[] {
  return UPDATES.filter((update) => matches(constraints, update)).map(({ omits }) => omits)
}

function matches(constraints: MatchConstraints, request: Reviewed): boolean {
  const isIncluded = constraints.resourceRules.some((rule) => isAbout(rule, request))
  return isIncluded && !coversAll(constraints.excludeResourceRules, request)
}

/** True if a rule is about the request whatever the Pod is called. */
function coversAll(rules: readonly ResourceRule[], request: Reviewed): boolean {
  return rules.some((rule) => isAbout(rule, request) && !hasNames(rule))
}

function isAbout(rule: ResourceRule, { operation, resource }: Reviewed): boolean {
  const [, subresource = ''] = resource.split('/')
  const pods = { group: '', version: 'v1', resource: 'pods', isNamespaced: true }
  return ruleMismatch(rule, { ...pods, operation, subresource }) === undefined
}
