import type { Host } from '../../../cel/types.ts'
import { getName, objectsAt, stringAt, stringsAt } from '../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import type { ChainContext, ClusterState } from '../context.ts'
import { aggregate, resourceText } from '../status.ts'
import { assumeUnlisted, VERIFIED_GROUP } from '../verified-list.ts'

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
function roleBindingsIn(cluster: ClusterState, namespace: string): JsonObject[] {
  return [
    ...cluster.list(CLUSTER_ROLE_BINDINGS),
    ...DEFAULT_BINDINGS.filter((each) => !cluster.get(CLUSTER_ROLE_BINDINGS, '', getName(each))),
    ...(namespace === '' ? [] : cluster.list(ROLE_BINDINGS, namespace)),
  ]
}

/** The rules that a binding grants; undefined if its role is missing. */
function grantedRules(cluster: ClusterState, binding: JsonObject): JsonObject[] | undefined {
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

/** Answers the checks of `authorizer` as a cluster does whose only authorizer is RBAC. */
export function createAuthorizerHost(context: ChainContext): Host {
  return ({ args }) => ({ kind: 'value', value: decide(checkOf(args[0]), context) })
}

/** RBAC looks at neither field nor label selectors. */
function checkOf(call: JsonValue | undefined) {
  return {
    user: stringAt(call, 'user', 'name'),
    groups: stringsAt(call, 'user', 'groups'),
    verb: stringAt(call, 'verb'),
    path: stringAt(call, 'path'),
    group: stringAt(call, 'group'),
    resource: stringAt(call, 'resource'),
    subresource: stringAt(call, 'subresource'),
    namespace: stringAt(call, 'namespace'),
    name: stringAt(call, 'name'),
  }
}

type Check = ReturnType<typeof checkOf>

function decide(check: Check, context: ChainContext): { allowed: boolean; reason: string } {
  context.noteAuthorizer?.()
  if (check.groups.includes('system:masters')) return { allowed: true, reason: '' }
  const { cluster } = context
  const missing: string[] = []
  for (const binding of roleBindingsIn(cluster, check.namespace)) {
    const subject = objectsAt(binding, 'subjects').find((each) => isSubject(each, binding, check))
    if (subject === undefined) continue
    const rules = grantedRules(cluster, binding)
    if (rules === undefined) missing.push(missingRoleText(binding))
    else if (rules.some((rule) => isAllowedBy(rule, check))) {
      return { allowed: true, reason: `RBAC: allowed by ${grantText(binding, subject)}` }
    }
  }
  // RBAC only grants, so only a denial could change with more objects. A missing role may be one
  // that the API server creates, such as `edit`.
  if (!cluster.isComplete || missing.length > 0) {
    if (check.group === VERIFIED_GROUP) assumeUnlisted(context)
    else
      context.assume(
        `${check.user} may not ${checkText(check)}; give the roles and bindings that allow it, if there are any`,
      )
  }
  return { allowed: false, reason: missing.length > 0 ? `RBAC: ${aggregate(missing)}` : '' }
}

function isSubject(subject: JsonObject, binding: JsonObject, { user, groups }: Check): boolean {
  const name = stringAt(subject, 'name')
  if (subject.kind === 'User') return name === user
  if (subject.kind === 'Group') return groups.includes(name)
  const account = `system:serviceaccount:${accountNamespace(subject, binding)}:${name}`
  return subject.kind === 'ServiceAccount' && account === user
}

function accountNamespace(subject: JsonObject, binding: JsonObject): string {
  return stringAt(subject, 'namespace') || stringAt(binding, 'metadata', 'namespace')
}

function isAllowedBy(rule: JsonObject, check: Check): boolean {
  const { verb, path, group, resource, subresource, name } = check
  const lists = (field: string, ...values: string[]) =>
    stringsAt(rule, field).some((each) => each === '*' || values.includes(each))
  if (!lists('verbs', verb)) return false
  if (path !== '') return stringsAt(rule, 'nonResourceURLs').some((url) => coversPath(url, path))
  const resources = subresource ? [`${resource}/${subresource}`, `*/${subresource}`] : [resource]
  const names = stringsAt(rule, 'resourceNames')
  const isNamed = names.length === 0 || names.includes(name)
  return lists('apiGroups', group) && lists('resources', ...resources) && isNamed
}

function coversPath(url: string, path: string): boolean {
  return url.endsWith('*') ? path.startsWith(url.replace(/(?<!\*)\*+$/, '')) : url === path
}

/** RBAC writes the namespace after the name. */
function grantText(binding: JsonObject, subject: JsonObject): string {
  const named = (holder: JsonValue | undefined, name: string, namespace = '') =>
    `${stringAt(holder, 'kind')} "${name}${namespace && `/${namespace}`}"`
  const home = subject.kind === 'ServiceAccount' ? accountNamespace(subject, binding) : ''
  const by = named(binding, getName(binding), stringAt(binding, 'metadata', 'namespace'))
  const role = named(binding.roleRef, stringAt(binding, 'roleRef', 'name'))
  return `${by} of ${role} to ${named(subject, stringAt(subject, 'name'), home)}`
}

function missingRoleText({ roleRef }: JsonObject): string {
  const kind = stringAt(roleRef, 'kind').toLowerCase()
  return `${kind}.rbac.authorization.k8s.io "${stringAt(roleRef, 'name')}" not found`
}

function checkText(check: Check): string {
  const { verb, path, subresource, name, namespace } = check
  const target = path || resourceText(check, subresource)
  return `${verb} ${target}${name && ` "${name}"`}${namespace && ` in namespace ${namespace}`}`
}
