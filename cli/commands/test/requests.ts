import { toAdmissionRequest } from '#cli/http/submission.ts'
import type { AdmissionRequest, UserInfo } from '#shared/admission/types.ts'
import { getOwn, isJsonObject, type JsonObject } from '#shared/json.ts'

/** The requesting user of tests without `userinfo`. */
export const ADMIN: UserInfo = {
  username: 'kubernetes-admin',
  groups: ['system:masters', 'system:authenticated'],
}

/** Cluster-scoped kinds; any other object without a namespace is created in `default`. */
const CLUSTER_KINDS: ReadonlySet<string> = new Set([
  'APIService',
  'CertificateSigningRequest',
  'ClusterRole',
  'ClusterRoleBinding',
  'CustomResourceDefinition',
  'IngressClass',
  'MutatingWebhookConfiguration',
  'Namespace',
  'Node',
  'PersistentVolume',
  'PriorityClass',
  'RuntimeClass',
  'StorageClass',
  'ValidatingAdmissionPolicy',
  'ValidatingAdmissionPolicyBinding',
  'ValidatingWebhookConfiguration',
])

const PLURALS: Readonly<Record<string, string>> = { Endpoints: 'endpoints' }

/** The AdmissionRequest that the API server would send for creating this object. */
export function creationOf(object: JsonObject, userInfo: UserInfo = ADMIN): AdmissionRequest {
  const inNamespace = { ...object, metadata: { ...metadataOf(object), ...namespaceOf(object) } }
  const request = toAdmissionRequest({ operation: 'CREATE', object: inNamespace, userInfo })
  const resource = { ...request.resource, resource: pluralOf(request.kind.kind) }
  return { ...request, resource, requestResource: resource }
}

/** Wraps a payload in an AdmissionRequest for JSON-mode policies, which involve no cluster. */
export function payloadOf(payload: JsonObject): AdmissionRequest {
  return toAdmissionRequest({ operation: 'CREATE', object: payload })
}

export function metadataOf(object: JsonObject): JsonObject {
  const metadata = getOwn(object, 'metadata')
  return isJsonObject(metadata) ? metadata : {}
}

/** The member's value if it is a non-empty string. */
export function textAt(object: JsonObject, key: string): string | undefined {
  const value = getOwn(object, key)
  return typeof value === 'string' && value !== '' ? value : undefined
}

function namespaceOf(object: JsonObject): { namespace?: string } {
  if (CLUSTER_KINDS.has(textAt(object, 'kind') ?? '')) return {}
  return { namespace: textAt(metadataOf(object), 'namespace') ?? 'default' }
}

/** The resource of a kind by the rules that Kubernetes' own names follow: `networkpolicies`, `ingresses`, `pods`. */
export function pluralOf(kind: string): string {
  const known = PLURALS[kind]
  if (known !== undefined) return known
  const name = kind.toLowerCase()
  if (/(s|x|z|ch|sh)$/.test(name)) return `${name}es`
  return /[^aeiou]y$/.test(name) ? `${name.slice(0, -1)}ies` : `${name}s`
}
