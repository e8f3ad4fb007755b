import { ruleMismatch } from '../../admission/rule.ts'
import { selectsAll } from '../selector.ts'
import type { MatchConstraints, ResourceRule } from '../types.ts'
import type { Group } from './groups.ts'

/** Something a policy needs that no ImageReview carries. */
export interface ReviewNeed {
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

/** What the constraints need, or undefined if they match no request that is reviewed. */
export function constraintNeeds(constraints: MatchConstraints): ReviewNeed[] | undefined {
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
export function omittedGroups(constraints: MatchConstraints): Group[] {
  return UPDATES.filter((update) => matches(constraints, update)).map(({ omits }) => omits)
}

function matches(constraints: MatchConstraints, request: Reviewed): boolean {
  const isIncluded = constraints.resourceRules.some((rule) => isAbout(rule, request))
  return isIncluded && !coversAll(constraints.excludeResourceRules, request)
}

/** True if a rule is about the request whatever the Pod is called. */
function coversAll(rules: readonly ResourceRule[], request: Reviewed): boolean {
  return rules.some((rule) => isAbout(rule, request) && !rule.resourceNames?.length)
}

function isAbout(rule: ResourceRule, { operation, resource }: Reviewed): boolean {
  const [, subresource = ''] = resource.split('/')
  const pods = { group: '', version: 'v1', resource: 'pods', isNamespaced: true }
  return ruleMismatch(rule, { ...pods, operation, subresource }) === undefined
}
