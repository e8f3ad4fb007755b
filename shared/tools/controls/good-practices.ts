import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { VERIFIED_GROUP } from '#shared/tools/webhook/verified-list/names.ts'
import type { Control, ControlTarget } from './control.ts'
import { LINUX_ONLY, PODS, PODS_AND_DEBUGGING, requireOfContainers, SERVERS } from './pods.ts'

const RBAC = 'rbac.authorization.k8s.io'

function watchField(resources: ControlTarget['resources'], path: string): ControlTarget {
  return { resources, isChanged: `object.${path} != oldObject.${path}` }
}

const ROLES = watchField({ [RBAC]: ['clusterroles', 'roles'] }, '?rules')
const BINDINGS = watchField({ [RBAC]: ['clusterrolebindings', 'rolebindings'] }, '?subjects')

/** The API server writes its default roles and bindings at each start, and exits if it cannot. */
const NOT_DEFAULT_RBAC = {
  'not-a-default-of-kubernetes':
    "object.metadata.?labels[?'kubernetes.io/bootstrapping'].orValue('') != 'rbac-defaults'",
}

/** The image `i` with its registry, as a container runtime reads it. */
const FULL_IMAGE =
  "(i.matches('^([^/]*[.:A-Z][^/]*|localhost)/') ? i : (i.contains('/') ? 'docker.io/' : 'docker.io/library/') + i)"

/** After a bare host, a colon would start a port instead of a tag. */
const IS_FROM_ALLOWED =
  "full.startsWith(a + '/') || (a.contains('/') && (full == a || full.startsWith(a + ':') || full.startsWith(a + '@')))"

/** The resources of the Pod as a whole count for each of its containers. */
function hasResource(resource: string, lists: readonly string[]): string {
  const ways = ['c', 'variables.spec'].flatMap((holder) =>
    lists.map((list) => `${holder}.?resources.?${list}.?${resource}.hasValue()`),
  )
  return `(${ways.join(' || ')})`
}

function requireProbe(probe: string) {
  return requireOfContainers(`has(c.${probe})`, 'variables.spec.containers.filter(c, has(c.ports))')
}

const CONTROLS: readonly Control[] = [
  {
    id: 'GP-01',
    name: 'allowed-registries',
    severity: 'high',
    rule: 'Images must come from an allowed registry.',
    remedy: 'Copy the image to one, or extend the param allowedRegistries.',
    target: PODS_AND_DEBUGGING,
    param: {
      key: 'allowedRegistries',
      description: 'Hosts or paths, such as ghcr.io/shop or docker.io/library/nginx',
      isRequired: true,
    },
    check: {
      expression: `(variables.containers.map(c, c.image) + variables.volumeImages).map(i, ${FULL_IMAGE}).all(full, variables.listed.exists(a, ${IS_FROM_ALLOWED}))`,
    },
  },
  {
    id: 'GP-02',
    name: 'image-version',
    severity: 'medium',
    rule: 'Images must name a version.',
    remedy: 'Use a tag other than latest, or a digest in place of the tag.',
    target: PODS,
    check: {
      // The image of an ephemeral container can never be changed, so it must not block an update.
      // A digest does not excuse latest, because pinning adds one to every Pod.
      expression:
        "(variables.lastingContainers.map(c, c.image) + variables.volumeImages).all(i, i.matches(':[^/]+$') && !i.split('@')[0].endsWith(':latest'))",
    },
  },
  {
    id: 'GP-03',
    name: 'resource-requests',
    severity: 'medium',
    rule: 'Containers must tell the scheduler what they need.',
    remedy: 'Set cpu and memory in resources.requests.',
    target: PODS,
    check: requireOfContainers(
      // A missing request defaults to the limit.
      ['cpu', 'memory'].map((each) => hasResource(each, ['requests', 'limits'])).join(' && '),
      'variables.lastingContainers',
    ),
  },
  {
    id: 'GP-04',
    name: 'memory-limit',
    severity: 'medium',
    rule: "Containers must not be able to use up the node's memory.",
    remedy: 'Set resources.limits.memory.',
    target: PODS,
    check: requireOfContainers(hasResource('memory', ['limits']), 'variables.lastingContainers'),
  },
  {
    id: 'GP-05',
    name: 'readiness-probe',
    severity: 'medium',
    rule: 'Containers with ports must say when they can take traffic.',
    remedy: 'Add a readinessProbe.',
    target: SERVERS,
    check: requireProbe('readinessProbe'),
  },
  {
    id: 'GP-06',
    name: 'liveness-probe',
    severity: 'low',
    rule: 'Containers with ports must be restarted when they hang.',
    remedy: 'Add a livenessProbe.',
    target: SERVERS,
    check: requireProbe('livenessProbe'),
  },
  {
    id: 'GP-07',
    name: 'read-only-root',
    severity: 'low',
    rule: 'Containers must not write to their root file system.',
    remedy: 'Set securityContext.readOnlyRootFilesystem to true, and write to volumes.',
    target: PODS,
    conditions: LINUX_ONLY,
    check: requireOfContainers(
      'c.?securityContext.?readOnlyRootFilesystem.orValue(false) == true',
      'variables.lastingContainers',
    ),
  },
  {
    id: 'GP-08',
    name: 'default-service-account',
    severity: 'low',
    rule: 'Pods must not share the token of the default ServiceAccount.',
    remedy: 'Set serviceAccountName, or set automountServiceAccountToken to false.',
    target: PODS,
    check: {
      expression:
        "variables.spec.?serviceAccountName.orValue('default') != 'default' || variables.spec.?automountServiceAccountToken.orValue(true) == false",
    },
  },
  {
    id: 'GP-09',
    name: 'empty-dir-size',
    severity: 'low',
    rule: 'Scratch volumes must not be able to fill the node.',
    remedy: 'Set emptyDir.sizeLimit.',
    target: PODS,
    check: {
      expression: 'variables.volumes.all(v, !has(v.emptyDir) || has(v.emptyDir.sizeLimit))',
    },
  },
  {
    id: 'GP-10',
    name: 'required-labels',
    severity: 'low',
    rule: 'Workloads must have the required labels.',
    remedy: 'Add each key of the param requiredLabels to metadata.labels.',
    target: watchField({ ...SERVERS.resources, batch: ['cronjobs'] }, 'metadata.?labels'),
    param: {
      key: 'requiredLabels',
      description: 'Label keys, such as app.kubernetes.io/name',
      isRequired: true,
    },
    check: {
      expression: "variables.listed.all(key, object.metadata.?labels[?key].orValue('') != '')",
    },
  },
  {
    id: 'GP-11',
    name: 'rbac-wildcards',
    severity: 'high',
    rule: 'Roles must not grant by wildcard.',
    remedy: 'List the apiGroups, resources and verbs that are needed.',
    target: ROLES,
    conditions: {
      ...NOT_DEFAULT_RBAC,
      // A controller copies the rules of other roles into these, and those roles are checked.
      'role-is-not-aggregated': '!has(dyn(object).aggregationRule)',
    },
    check: {
      // The API server stores null for a role without rules. The group of the verified list is
      // exempt, because refreshing the list needs wildcards there and no API server serves it.
      expression: `(dyn(object).?rules.orValue(null) == null ? [] : object.rules).all(r, r.?apiGroups.orValue([]) == ['${VERIFIED_GROUP}'] || ${[
        'apiGroups',
        'resources',
        'verbs',
      ]
        .map((field) => `r.?${field}.orValue([]).all(each, !each.startsWith('*'))`)
        .join(' && ')})`,
    },
  },
  {
    id: 'GP-12',
    name: 'cluster-admins',
    severity: 'critical',
    rule: 'Only known subjects may be bound to cluster-admin.',
    remedy: 'Bind a narrower role, or extend the param clusterAdmins.',
    target: BINDINGS,
    conditions: {
      ...NOT_DEFAULT_RBAC,
      'role-is-cluster-admin':
        "object.roleRef.kind == 'ClusterRole' && object.roleRef.name == 'cluster-admin'",
    },
    param: {
      key: 'clusterAdmins',
      description: 'Subjects, as User:NAME, Group:NAME or ServiceAccount:NAMESPACE/NAME',
      isRequired: false,
    },
    check: {
      expression:
        "object.?subjects.orValue([]).all(s, (s.kind + ':' + (s.kind == 'ServiceAccount' ? s.?namespace.orValue(request.?namespace.orValue('')) + '/' : '') + s.name) in variables.listed)",
    },
  },
  {
    id: 'GP-13',
    name: 'anonymous-access',
    severity: 'critical',
    rule: 'Roles must not be granted to callers without a login.',
    remedy: 'Remove system:anonymous and system:unauthenticated from subjects.',
    target: BINDINGS,
    conditions: NOT_DEFAULT_RBAC,
    check: {
      expression:
        "object.?subjects.orValue([]).all(s, !(s.name in ['system:anonymous', 'system:unauthenticated']))",
    },
  },
  {
    id: 'GP-14',
    name: 'external-ips',
    severity: 'high',
    rule: 'Services must not capture the traffic to addresses of their choice.',
    remedy: 'Remove externalIPs, and use the type LoadBalancer.',
    target: watchField({ '': ['services'] }, 'spec.?externalIPs'),
    check: { expression: '!has(object.spec.externalIPs)' },
  },
  {
    id: 'GP-15',
    name: 'disruption-budget',
    severity: 'medium',
    rule: 'A PodDisruptionBudget must let nodes be drained.',
    remedy: 'Set maxUnavailable above 0, or minAvailable below 100%.',
    target: watchField({ policy: ['poddisruptionbudgets'] }, '?spec'),
    check: {
      expression:
        "!(string(dyn(object).spec.?maxUnavailable.orValue(1)) in ['0', '0%']) && string(dyn(object).spec.?minAvailable.orValue(0)) != '100%'",
    },
  },
]

/**
 * Exempts the dry-run Pod with which `sync` and `status` test the webhooks. It cannot satisfy a
 * cluster's own params, so a policy would deny it before it reached the validating webhook. The
 * exemption is safe because a dry run stores nothing.
 */
const NOT_THE_PROBE = {
  'not-the-dry-run-of-countersign': `request.?name.orValue('') != '${DRY_RUN_POD}' || !request.?dryRun.orValue(false)`,
}

export const GOOD_PRACTICES: readonly Control[] = CONTROLS.map((control) =>
  control.target.resources['']?.includes('pods')
    ? { ...control, conditions: { ...control.conditions, ...NOT_THE_PROBE } }
    : control,
)
