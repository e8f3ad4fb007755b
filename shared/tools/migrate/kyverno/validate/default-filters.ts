import type { Named } from './plan.ts'
import type { Scope } from './scope.ts'
import type { Target } from './targets.ts'
import { printValue } from './values.ts'

// Kyverno's chart keeps some requests from every rule, with `resourceFilters` and `excludeGroups`.
// These are the ones that would stop a cluster if a migrated policy denied them.

/** What the filters take out of a rule for every kind. */
const FILTERED = {
  apiGroups: ['*'],
  apiVersions: ['*'],
  operations: ['*'],
  resources: [
    'apiservices',
    'bindings',
    'events',
    'nodes',
    'replicasets',
    'selfsubjectaccessreviews',
    'subjectaccessreviews',
    'tokenreviews',
  ],
}

const NOT_KUBELET: Named = {
  name: 'not-kubelet',
  expression: "!('system:nodes' in request.userInfo.?groups.orValue([]))",
  comment: 'By default, Kyverno skips the requests of kubelets.',
}

/** This names no user, because an audit cannot judge by a policy that does. */
const NOT_TERMINATING: Named = {
  name: 'not-terminating',
  expression: `request.operation != 'DELETE' || request.kind.kind != 'Pod' ||
!has(oldObject.metadata.deletionTimestamp)`,
  comment: 'A kubelet has to finish a deletion that has begun.',
}

/** The kinds that a rule names itself, although the filters keep them from it. */
export function listFilteredKinds(targets: readonly Target[]): string[] {
  const isFiltered = ({ resources, templateType }: Target) =>
    !templateType && resources.some((each) => FILTERED.resources.includes(each))
  return [...new Set(targets.filter(isFiltered).map(({ kind }) => kind))]
}

/** The `excludeResourceRules` of a policy. */
export function listFilteredRules(targets: readonly Target[]): object[] {
  const isOpen = ({ group, kind }: Target) => group === '*' && kind === '*'
  return targets.some(isOpen) ? [FILTERED] : []
}

/** The match conditions that keep the requests of kubelets and of the Deployment controller out. */
export function listFilterConditions({ targets, object }: Scope): Named[] {
  // An exception for a Deployment and its Pods seldom names ReplicaSets.
  const notOwned = {
    name: 'not-owned-replicaset',
    expression: `request.kind.kind != 'ReplicaSet' || !has(${printValue(object)}.metadata.ownerReferences)`,
    comment: 'By default, Kyverno judges a Deployment and its Pods, and skips its ReplicaSets.',
  }
  const isGenerated = ({ kind, templateType }: Target) => kind === 'ReplicaSet' && templateType
  const isReported = ({ kind, subresource }: Target) =>
    kind === 'Node' || (kind === 'Pod' && subresource === 'status')
  const isDeleted = ({ kind, operations }: Target) =>
    (kind === 'Pod' || kind === '*') && operations.includes('DELETE')
  return [
    ...(targets.some(isGenerated) ? [notOwned] : []),
    ...(targets.some(isReported) ? [NOT_KUBELET] : []),
    ...(targets.some(isDeleted) ? [NOT_TERMINATING] : []),
  ]
}
