import {
  type GroupResource,
  mayExist,
  WRITE_REQUESTS,
  type WriteRequest,
} from '../analysis/write-requests.ts'
import { denies } from '../decide.ts'
import { covers } from '../document/unmatchable.ts'
import { type FieldRead, findFieldReads, startsWith } from '../field-reads.ts'
import { matchesLabels, selectorKey, selectsAll } from '../selector.ts'
import { type CompiledPolicy, isValidatingKind, type ResourceRule } from '../types.ts'
import { hasNoLabels } from '../unlabelled.ts'

/** A read of the object, with its path from the object on. */
export interface PolicyRead extends FieldRead {
  /** The position of the validation. Absent for a match condition or the object selector. */
  validation?: number
}

/** A request that changes what a policy reads, and that no policy evaluates. */
export interface UnmatchedWrite {
  request: WriteRequest
  /** The position of the rule that matches the object. */
  ruleIndex: number
  /** The rule that would match the request. */
  missing: ResourceRule
  /** The first field that changes. */
  field: readonly string[]
  reads: readonly PolicyRead[]
}

/**
 * Finds the requests that go past a denying ValidatingPolicy. One of `all` may evaluate a request in
 * its place, since a policy with autogen can have no second rule, and a Scale is another kind.
 */
export function findUnmatchedWrites(
  policy: CompiledPolicy,
  all: readonly CompiledPolicy[],
): UnmatchedWrite[] {
  if (!isDenying(policy)) return []
  return policy.matchConstraints.resourceRules.flatMap((rule, ruleIndex) =>
    WRITE_REQUESTS.flatMap((request) => {
      const found = listParents(policy, rule, request).flatMap((parent) => {
        const changed = listChanged(policy, request, parent)
        if (changed.length === 0) return []
        const reads = changed.map(({ read }) => read)
        const others = all.filter((each) => mayStandIn(each, policy, request))
        return listEntries(request, parent)
          .map((entry) => toRule(rule, request.operation ?? 'UPDATE', parent.group, entry))
          .filter((needed) => !isMatched(policy, needed))
          .filter((needed) => !isExcluded(policy, needed))
          .filter((needed) => !isCoveredBy(others, needed, request, reads))
          .flatMap((needed) => changed.map((each) => ({ ...each, needed })))
      })
      const [first] = found
      if (first === undefined) return []
      const join = (list: 'apiGroups' | 'resources') => [
        ...new Set(found.flatMap(({ needed }) => needed[list])),
      ]
      const missing = {
        ...first.needed,
        apiGroups: join('apiGroups'),
        resources: join('resources'),
      }
      const reads = found.map(({ read }) => read)
      return [{ request, ruleIndex, missing, field: first.field, reads }]
    }),
  )
}

function isDenying(policy: CompiledPolicy): boolean {
  return (
    isValidatingKind(policy.kind) &&
    policy.mode === undefined &&
    policy.autogen === undefined &&
    denies(policy)
  )
}

/** True if the other policy denies wherever this one does. */
function mayStandIn(other: CompiledPolicy, policy: CompiledPolicy, request: WriteRequest): boolean {
  return (
    other !== policy &&
    isDenying(other) &&
    (other.namespace === undefined || other.namespace === policy.namespace) &&
    selectsNoLess(other, policy, 'namespaceSelector') &&
    // A policy for Scales can have no object selector, whichever workloads it is about.
    (request.bypasses !== undefined || selectsNoLess(other, policy, 'objectSelector'))
  )
}

function selectsNoLess(
  other: CompiledPolicy,
  policy: CompiledPolicy,
  field: 'namespaceSelector' | 'objectSelector',
): boolean {
  const selector = other.matchConstraints[field]
  return (
    selectsAll(selector) || selectorKey(selector) === selectorKey(policy.matchConstraints[field])
  )
}

/** The resources that have the request, and whose creation or update the rule matches. */
function listParents(
  policy: CompiledPolicy,
  rule: ResourceRule,
  { parents = [], mayHave, bypasses }: WriteRequest,
): GroupResource[] {
  const named = rule.apiGroups.flatMap((group) =>
    rule.resources.map((entry) => ({ group, resource: entry.split('/')[0] ?? '' })),
  )
  const possible = named.filter(
    (each) => mayHave?.(each) && mayExist(each) && !hasNoLabels(rule, each.resource),
  )
  return [...parents, ...possible].filter(({ group, resource }) =>
    ['CREATE', 'UPDATE'].some((operation) => {
      const target = toRule(rule, operation, group, bypasses ? `${resource}/${bypasses}` : resource)
      return covers(anywhere(rule), target) && !isExcluded(policy, target)
    }),
  )
}

function listEntries({ subresource, alias }: WriteRequest, { resource }: GroupResource): string[] {
  return [subresource === '' ? resource : `${resource}/${subresource}`, ...(alias ? [alias] : [])]
}

function toRule(from: ResourceRule, operation: string, group: string, entry: string): ResourceRule {
  return { ...from, apiGroups: [group], operations: [operation], resources: [entry] }
}

/** The API server converts between versions, and a resource has one scope. */
function anywhere(rule: ResourceRule): ResourceRule {
  return { ...rule, apiVersions: ['*'], scope: '*' }
}

function isMatched({ matchConstraints }: CompiledPolicy, needed: ResourceRule): boolean {
  const { resourceRules, objectSelector = {} } = matchConstraints
  const isUnlabelled = needed.resources.some((entry) => hasNoLabels(needed, entry))
  if (isUnlabelled && !matchesLabels(objectSelector, {})) return false
  return resourceRules.some((rule) => covers(anywhere(rule), needed))
}

function isExcluded({ matchConstraints }: CompiledPolicy, needed: ResourceRule): boolean {
  return matchConstraints.excludeResourceRules.some((rule) => covers(rule, needed))
}

/** True if other policies match the request, and read the same fields or forbid it by name. */
function isCoveredBy(
  others: readonly CompiledPolicy[],
  needed: ResourceRule,
  { subresource, otherKind }: WriteRequest,
  reads: readonly PolicyRead[],
): boolean {
  const matching = others.filter((each) => isMatched(each, needed) && !isExcluded(each, needed))
  const forbids = (other: CompiledPolicy) =>
    other.validations.length > 0 &&
    listReads(other).length === 0 &&
    other.matchConstraints.resourceRules.some(({ resources }) =>
      needed.resources.every((entry) => resources.includes(entry)),
    )
  if (subresource !== '' && matching.some(forbids)) return true
  const theirs = matching.flatMap(listReads)
  return (otherKind ? [otherKind] : reads).every(({ path }) =>
    theirs.some(
      (each) =>
        startsWith(path, each.path) && (each.use === 'value' || each.path.length === path.length),
    ),
  )
}

function listChanged(policy: CompiledPolicy, request: WriteRequest, parent: GroupResource) {
  return listReads(policy).flatMap((read) => {
    // A condition on the status picks the objects to evaluate, and forbids no status.
    const isAsked = read.validation !== undefined || !request.isFrequent
    const field = isAsked ? request.findChanged(read, parent) : undefined
    return field === undefined ? [] : [{ read, field }]
  })
}

const known = new WeakMap<CompiledPolicy, PolicyRead[]>()

/** What a policy reads of the object to reach its verdict. */
export function listReads(policy: CompiledPolicy): PolicyRead[] {
  const reads = known.get(policy) ?? findReads(policy)
  known.set(policy, reads)
  return reads
}

function findReads(policy: CompiledPolicy): PolicyRead[] {
  const { validations, matchConditions, matchConstraints, variables } = policy
  const { matchLabels = {}, matchExpressions = [] } = matchConstraints.objectSelector ?? {}
  const labels = [...Object.keys(matchLabels), ...matchExpressions.map(({ key }) => key)]
  return [
    ...validations.flatMap(({ expression }, validation) =>
      ofObject(findFieldReads(expression.ast, variables)).map((read) => ({ ...read, validation })),
    ),
    ...matchConditions
      .map(({ expression }) => findFieldReads(expression.ast, variables))
      // A condition that compares with the old object only skips updates that change nothing.
      .filter((reads) => !reads.some(({ path }) => path[0] === 'oldObject' && path.length > 1))
      .flatMap(ofObject),
    ...labels.map((key): PolicyRead => ({ path: ['metadata', 'labels', key], use: 'value' })),
  ]
}

function ofObject(reads: readonly FieldRead[]): FieldRead[] {
  return reads
    .filter(({ path }) => startsWith(path, ['object']) || path.length === 0)
    .map(({ path, use }) => ({ path: path.slice(1), use }))
}
