import type { Named } from './plan.ts'
import type { Target } from './targets.ts'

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

export const NOT_KUBELET: Named = {
  name: 'not-kubelet',
  expression: "!('system:nodes' in request.userInfo.?groups.orValue([]))",
}

/** This names no user, because an audit cannot judge by a policy that does. */
export const NOT_TERMINATING: Named = {
  name: 'not-terminating',
  expression: `request.operation != 'DELETE' || request.kind.kind != 'Pod' ||
!has(oldObject.metadata.deletionTimestamp)`,
}

/** The `excludeResourceRules` of a policy. */
export function listFilteredRules(targets: readonly Target[]): object[] {
  const isOpen = ({ group, kind }: Target) => group === '*' && kind === '*'
  return targets.some(isOpen) ? [FILTERED] : []
}

/** The match conditions that let kubelets report on their nodes, and finish the deletion of Pods. */
export function listKubeletConditions(targets: readonly Target[]): Named[] {
  const isReported = ({ kind, subresource }: Target) =>
    kind === 'Node' || (kind === 'Pod' && subresource === 'status')
  const isDeleted = ({ kind, operations }: Target) =>
    (kind === 'Pod' || kind === '*') && operations.includes('DELETE')
  return [
    ...(targets.some(isReported) ? [NOT_KUBELET] : []),
    ...(targets.some(isDeleted) ? [NOT_TERMINATING] : []),
  ]
}
