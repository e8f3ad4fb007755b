import { NOT_KUBELET } from '#shared/tools/migrated-conditions.ts'
import { celList } from '../../expression.ts'
import { fits } from '../../wildcards.ts'
import type { Formula } from './cel/formula.ts'
import { fromCel, not } from './cel/logic.ts'
import type { Named } from './plan.ts'
import { getNamespace } from './request.ts'
import type { Scope } from './scope.ts'
import type { ValidateRule } from './shapes.ts'
import type { Target } from './targets.ts'
import { printValue } from './values.ts'

// Kyverno's Helm chart exempts some requests from every rule, with `resourceFilters` and
// `excludeGroups`. A migrated policy that denied those requests would break the cluster.

/** The kinds that the filters skip in any group, with their subresources. */
const FILTERED_KINDS = [
  'APIService',
  'Binding',
  'Event',
  'Node',
  'ReplicaSet',
  'SelfSubjectAccessReview',
  'SubjectAccessReview',
  'TokenReview',
]

/** Kyverno's own kinds, which it keeps writing for as long as it runs any rule. */
const KYVERNO_KINDS = ['ClusterEphemeralReport', 'EphemeralReport', 'UpdateRequest']

/** What the Node authorizer lets a kubelet write, by group, apart from Pods themselves. */
const WRITTEN_BY_KUBELETS: Readonly<Record<string, string>> = {
  '': 'Event Node Node/status PersistentVolumeClaim/status Pod/eviction Pod/status ServiceAccount/token',
  'authentication.k8s.io': 'TokenReview',
  'authorization.k8s.io': 'LocalSubjectAccessReview SubjectAccessReview',
  'certificates.k8s.io': 'CertificateSigningRequest PodCertificateRequest',
  'coordination.k8s.io': 'Lease',
  'events.k8s.io': 'Event',
  'resource.k8s.io': 'ResourceSlice',
  'storage.k8s.io': 'CSINode CSINode/status',
}

/** What Kubernetes and kubeadm keep in `kube-public`. A joining node reads `cluster-info` there. */
const PUBLIC_KINDS = {
  '': 'ConfigMap ServiceAccount',
  'rbac.authorization.k8s.io': 'Role RoleBinding',
}

const KUBELET_FILTER: Named = {
  name: 'not-kubelet',
  expression: NOT_KUBELET,
  comment: 'By default, Kyverno skips the requests of kubelets.',
}

/** A kubelet deletes a Pod again once it has stopped. This skips that second deletion. */
const NOT_TERMINATING: Named = {
  name: 'not-terminating',
  expression: `request.operation != 'DELETE' || request.kind.kind != 'Pod' ||
!has(oldObject.metadata.deletionTimestamp)`,
  comment: 'Lets the kubelet finish deleting a Pod that is already terminating.',
}

/** True if a target is one of the kinds, which are listed by group and separated by spaces. */
export function targetsAnyKind(
  targets: readonly Target[],
  kinds: Readonly<Record<string, string>>,
) {
  return Object.entries(kinds).some(([group, names]) =>
    names.split(' ').some((name) => {
      const [kind = '', subresource = ''] = name.split('/')
      return targets.some(
        (each) =>
          fits(each.group, group) && fits(each.kind, kind) && each.subresource === subresource,
      )
    }),
  )
}

/**
 * True if a rule names the kubelets' user or group. Such a rule does not get the filter that skips
 * kubelets, or it would never apply.
 */
function namesKubelets({ match, preconditions, celPreconditions }: ValidateRule): boolean {
  return /system:node(s\b|:)/.test(JSON.stringify([match, preconditions, celPreconditions]))
}

function namesPublic({ match, preconditions, celPreconditions, validate }: ValidateRule): boolean {
  const parts = [match, preconditions, celPreconditions, { ...validate, message: '' }]
  return JSON.stringify(parts).includes('kube-public')
}

/**
 * Lists the kinds, group and namespace that a rule names although Kyverno's default filters skip
 * them.
 */
export function listNamedFilters(rule: ValidateRule, targets: readonly Target[]): string[] {
  const names = targets.flatMap(({ kind, subresource }) => {
    if (kind === 'Pod' && subresource === 'binding') return 'Pod/binding'
    return FILTERED_KINDS.includes(kind) ? kind : []
  })
  return [
    ...new Set(names),
    ...(namesKubelets(rule) && isWrittenByKubelets(targets) ? ['the group system:nodes'] : []),
    ...(namesPublic(rule) ? ['kube-public'] : []),
  ]
}

export function isWrittenByKubelets(targets: readonly Target[]): boolean {
  return targetsAnyKind(targets, WRITTEN_BY_KUBELETS)
}

/**
 * The filters that have to be match conditions: if the API server sent these requests to the
 * functions, an outage would keep nodes from joining, reporting and draining.
 */
export function listFilterConditions(rule: ValidateRule, targets: readonly Target[]): Named[] {
  const skipped = [...FILTERED_KINDS, ...KYVERNO_KINDS].filter((kind) =>
    targets.every((each) => each.kind !== kind),
  )
  const notFiltered = {
    name: 'not-filtered',
    expression: `!(request.kind.kind in ${celList(skipped.sort())})`,
    comment: "By default, Kyverno's resourceFilters skip these kinds.",
  }
  return [
    ...(targets.some(({ kind }) => kind === '*') ? [notFiltered] : []),
    ...(isWrittenByKubelets(targets) && !namesKubelets(rule) ? [KUBELET_FILTER] : []),
    ...(deletesPods(targets) ? [NOT_TERMINATING] : []),
  ]
}

export function deletesPods(targets: readonly Target[]): boolean {
  const deleted = targets.filter(({ operations }) => operations.includes('DELETE'))
  return targetsAnyKind(deleted, { '': 'Pod' })
}

/** False in `kube-public`. The webhooks leave out the other namespaces that the filters skip. */
export function isNotPublic(rule: ValidateRule, scope: Scope): Formula {
  if (namesPublic(rule)) return true
  const namespace = printValue(getNamespace(scope))
  return (
    !targetsAnyKind(scope.targets, PUBLIC_KINDS) || not(fromCel(`${namespace} == 'kube-public'`))
  )
}
