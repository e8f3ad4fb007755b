import { matchesLabels, NAMESPACE_NAME_LABEL, onlyName } from '../../policy/selector.ts'
import type { LabelSelector, ResourceRule } from '../../policy/types.ts'
import { remember } from '../../remember.ts'
import { matchesResource, type Resource } from './rules.ts'
import type { WebhookCondition } from './types.ts'

/** The name of the match condition that skips what the API server writes for itself. */
export const NOT_API_SERVER = 'countersign.dev/not-api-server'

/** The API server creates one of these for each cluster IP that it gives to a Service. */
export const IP_ADDRESSES: Resource = { group: 'networking.k8s.io', resource: 'ipaddresses' }

/** Each row has a group, its resources, and the namespaces they are in; `*` stands for any. */
const WRITTEN: readonly (readonly [string, string, ...string[]])[] = [
  ['', 'namespaces'],
  ['', 'services endpoints', 'default'],
  ['', 'configmaps', 'kube-system'],
  // With each object that counts against a quota.
  ['', 'resourcequotas/status', '*'],
  ['apiextensions.k8s.io', 'customresourcedefinitions/status'],
  ['apiregistration.k8s.io', 'apiservices apiservices/status'],
  ['coordination.k8s.io', 'leases', 'kube-system'],
  ['discovery.k8s.io', 'endpointslices', 'default'],
  ['flowcontrol.apiserver.k8s.io', 'flowschemas flowschemas/status prioritylevelconfigurations'],
  ['internal.apiserver.k8s.io', 'storageversions storageversions/status'],
  ['networking.k8s.io', 'ipaddresses servicecidrs servicecidrs/status'],
  // With each eviction.
  ['policy', 'poddisruptionbudgets/status', '*'],
  ['rbac.authorization.k8s.io', 'clusterroles clusterrolebindings'],
  ['rbac.authorization.k8s.io', 'roles rolebindings', 'kube-system', 'kube-public'],
  ['scheduling.k8s.io', 'priorityclasses'],
]

/**
 * CEL: the request is not one of the API server's loopback client. The group is what makes this safe:
 * whoever can act in it can also delete the webhooks. With NamespaceAutoProvision, that client creates
 * any namespace that a user writes to, so only the namespaces of Kubernetes count as its own.
 */
const IS_SOMEBODY_ELSE =
  "request.userInfo.?username.orValue('') != 'system:apiserver' || " +
  "!('system:masters' in request.userInfo.?groups.orValue([])) || " +
  "(request.resource.resource == 'namespaces' && !(request.?name.orValue('') in ['default', 'kube-node-lease', 'kube-public', 'kube-system']))"

const IS_SOMEBODY_ELSE_OR_ADDRESS = `${IS_SOMEBODY_ELSE} || request.resource.resource == 'ipaddresses'`

/**
 * The match condition that keeps a webhook from what the API server writes for itself. If such a
 * write fails, no Service gets an address, or the API server does not start. Undefined if the
 * webhook would get none.
 */
export function ownRequestsCondition(
  rules: readonly ResourceRule[],
  namespaceSelector: LabelSelector = {},
): WebhookCondition | undefined {
  if (listOwnWrites(rules, namespaceSelector).length === 0) return undefined
  const expression = namesIpAddresses(rules) ? IS_SOMEBODY_ELSE_OR_ADDRESS : IS_SOMEBODY_ELSE
  return { name: NOT_API_SERVER, expression }
}

/** Says which requests that condition keeps from a policy with these rules. Empty if none. */
export function describeOwnRequests(
  rules: readonly ResourceRule[],
  namespaceSelector: LabelSelector = {},
): string[] {
  const skipped = listOwnWrites(rules, namespaceSelector).filter(
    (entry) => entry !== IP_ADDRESSES.resource || !namesIpAddresses(rules),
  )
  if (skipped.length === 0) return []
  return [
    `is not sent the API server's own writes of ${skipped.join(', ')}, because the cluster depends on them; writes by anybody else are evaluated`,
  ]
}

const listOwnWrites = remember(findOwnWrites, (...inputs) => [JSON.stringify(inputs)])

/** The resources that the API server writes for itself, and that the rules match. */
function findOwnWrites(rules: readonly ResourceRule[], namespaceSelector: LabelSelector): string[] {
  // The API server converts a request for a rule that names another version.
  const anyVersion = rules.map((rule) => ({ ...rule, apiVersions: ['*'] }))
  const isSelected = (name: string) =>
    name === '*' || matchesLabels(onlyName(namespaceSelector), { [NAMESPACE_NAME_LABEL]: name })
  return WRITTEN.flatMap(([group, entries, ...namespaces]) => {
    const isNamespaced = namespaces.length > 0
    if (isNamespaced && !namespaces.some(isSelected)) return []
    return entries.split(' ').filter((entry) => {
      const [resource = '', subresource = ''] = entry.split('/')
      const written = { group, resource, subresource, isNamespaced }
      return matchesResource(anyVersion, written, ['CREATE', 'UPDATE', 'DELETE'])
    })
  })
}

/**
 * True if a rule asks for IPAddresses by name. Users choose those through their Services, and only
 * the API server writes them, so skipping its requests would switch such a policy off.
 */
export function namesIpAddresses(rules: readonly ResourceRule[]): boolean {
  return rules.some(({ resources }) => resources.some((entry) => /^ipaddresses(\/|$)/.test(entry)))
}

/** True if `applied` is our condition, and skips nothing that a webhook with `needed` is sent. */
export function skipsOnlyOwnRequests(
  applied: WebhookCondition,
  needed: readonly WebhookCondition[] = [],
): boolean {
  const hasAddresses = ({ expression }: WebhookCondition) =>
    expression === IS_SOMEBODY_ELSE_OR_ADDRESS
  return (
    hasAddresses(applied) || (applied.expression === IS_SOMEBODY_ELSE && !needed.some(hasAddresses))
  )
}
