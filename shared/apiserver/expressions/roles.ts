import type { JsonObject } from '../../json.ts'
import { labelsIn, matchesLabels } from '../../policy/selector.ts'
import type { ClusterState } from '../context.ts'
import { nameOf, objectsAt, stringAt } from '../fields.ts'

const group = 'rbac.authorization.k8s.io'
const ROLES = { group, resource: 'roles' }
const ROLE_BINDINGS = { group, resource: 'rolebindings' }
const CLUSTER_ROLES = { group, resource: 'clusterroles' }
const CLUSTER_ROLE_BINDINGS = { group, resource: 'clusterrolebindings' }

const AUTHENTICATED = 'system:authenticated'
const PUBLIC_PATHS = ['/healthz', '/livez', '/readyz', '/version', '/version/']
const DISCOVERY_PATHS = ['/api', '/api/*', '/apis', '/apis/*', '/openapi', '/openapi/*']
const ISSUER_PATHS = ['/.well-known/openid-configuration', '/openid/v1/jwks']

/** ClusterRoles that the API server creates and binds to whole groups, under the same name. */
const DEFAULT_ROLES: readonly { name: string; groups: string[]; rules: JsonObject[] }[] = [
  {
    name: 'cluster-admin',
    groups: ['system:masters'],
    rules: [
      { verbs: ['*'], apiGroups: ['*'], resources: ['*'] },
      { verbs: ['*'], nonResourceURLs: ['*'] },
    ],
  },
  {
    name: 'system:basic-user',
    groups: [AUTHENTICATED],
    rules: [
      {
        verbs: ['create'],
        apiGroups: ['authorization.k8s.io'],
        resources: ['selfsubjectaccessreviews', 'selfsubjectrulesreviews'],
      },
      {
        verbs: ['create'],
        apiGroups: ['authentication.k8s.io'],
        resources: ['selfsubjectreviews'],
      },
    ],
  },
  {
    name: 'system:discovery',
    groups: [AUTHENTICATED],
    rules: [{ verbs: ['get'], nonResourceURLs: [...DISCOVERY_PATHS, ...PUBLIC_PATHS] }],
  },
  {
    name: 'system:public-info-viewer',
    groups: [AUTHENTICATED, 'system:unauthenticated'],
    rules: [{ verbs: ['get'], nonResourceURLs: PUBLIC_PATHS }],
  },
  {
    name: 'system:service-account-issuer-discovery',
    groups: ['system:serviceaccounts'],
    rules: [
      { verbs: ['get'], nonResourceURLs: ISSUER_PATHS.flatMap((path) => [path, `${path}/`]) },
    ],
  },
]

const DEFAULT_BINDINGS: readonly JsonObject[] = DEFAULT_ROLES.map(({ name, groups }) => ({
  kind: 'ClusterRoleBinding',
  metadata: { name },
  roleRef: { kind: 'ClusterRole', name },
  subjects: groups.map((each) => ({ kind: 'Group', name: each })),
}))

/** The ClusterRoleBindings, then the RoleBindings of a namespace, if one is named. */
export function roleBindingsIn(cluster: ClusterState, namespace: string): JsonObject[] {
  return [
    ...cluster.list(CLUSTER_ROLE_BINDINGS),
    ...DEFAULT_BINDINGS.filter((each) => !cluster.get(CLUSTER_ROLE_BINDINGS, '', nameOf(each))),
    ...(namespace === '' ? [] : cluster.list(ROLE_BINDINGS, namespace)),
  ]
}

/** The rules that a binding grants; undefined if its role is missing. */
export function grantedRules(cluster: ClusterState, binding: JsonObject): JsonObject[] | undefined {
  const name = stringAt(binding, 'roleRef', 'name')
  if (stringAt(binding, 'roleRef', 'kind') === 'Role') {
    const role = cluster.get(ROLES, stringAt(binding, 'metadata', 'namespace'), name)
    return role && objectsAt(role, 'rules')
  }
  const role = cluster.get(CLUSTER_ROLES, '', name)
  return role
    ? aggregatedRules(cluster, role)
    : DEFAULT_ROLES.find((each) => each.name === name)?.rules
}

/** A manifest with an `aggregationRule` lacks the rules that a controller copies into it. */
function aggregatedRules(cluster: ClusterState, root: JsonObject): JsonObject[] {
  const roles = new Set([root])
  for (const role of roles) {
    for (const selector of objectsAt(role, 'aggregationRule', 'clusterRoleSelectors')) {
      for (const other of cluster.list(CLUSTER_ROLES)) {
        if (matchesLabels(selector, labelsIn(other))) roles.add(other)
      }
    }
  }
  return [...roles].flatMap((role) => objectsAt(role, 'rules'))
}
