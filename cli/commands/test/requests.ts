import type { TestOperation } from '#cli/common/test-file.ts'
import { toAdmissionRequest } from '#cli/http/submission.ts'
import type { AdmissionRequest, UserInfo } from '#shared/admission/types.ts'
import { toListItem } from '#shared/cluster/list.ts'
import type {
  ClusterClient,
  ClusterSession,
  Collection,
  JsonRecord,
} from '#shared/cluster/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { objectAt, textAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { ADMIN } from '#shared/tools/test-user.ts'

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

/** The request of an operation on the object. As in Kyverno's CLI, an update changes nothing. */
export function toTestRequest(
  object: JsonObject,
  operation: TestOperation,
  userInfo: UserInfo | undefined,
): AdmissionRequest {
  const request = toCreateRequest(object, userInfo)
  if (operation === 'CREATE') return request
  const kind = operation === 'UPDATE' ? 'UpdateOptions' : 'DeleteOptions'
  return {
    ...request,
    operation,
    object: operation === 'UPDATE' ? request.object : null,
    oldObject: request.object,
    options: { apiVersion: 'meta.k8s.io/v1', kind },
  }
}

/** The AdmissionRequest that the API server would send for creating this object. */
export function toCreateRequest(object: JsonObject, userInfo: UserInfo = ADMIN): AdmissionRequest {
  const inNamespace = {
    ...object,
    metadata: { ...objectAt(object, 'metadata'), ...getNamespace(object) },
  }
  const request = toAdmissionRequest({ operation: 'CREATE', object: inNamespace, userInfo })
  const resource = { ...request.resource, resource: pluralize(request.kind.kind) }
  return { ...request, resource, requestResource: resource }
}

/** Wraps a payload in an AdmissionRequest for JSON-mode policies, which involve no cluster. */
export function toPayloadRequest(payload: JsonObject): AdmissionRequest {
  return toAdmissionRequest({ operation: 'CREATE', object: payload })
}

function getNamespace(object: JsonObject): { namespace?: string } {
  if (CLUSTER_KINDS.has(textAt(object, 'kind') ?? '')) return {}
  return { namespace: textAt(object, 'metadata', 'namespace') ?? 'default' }
}

/** The resource of a kind by the rules that Kubernetes' own names follow: `networkpolicies`, `ingresses`, `pods`. */
export function pluralize(kind: string): string {
  const known = PLURALS[kind]
  if (known !== undefined) return known
  const name = kind.toLowerCase()
  if (/(s|x|z|ch|sh)$/.test(name)) return `${name}es`
  return /[^aeiou]y$/.test(name) ? `${name.slice(0, -1)}ies` : `${name}s`
}

/** An in-memory ClusterClient over the objects that a test declares. */
export function getCluster(existing: readonly JsonObject[]): ClusterClient {
  const session: ClusterSession = {
    namespace: async (name) => getNamespaceObject(existing, name),
    get: async (place, name) => found(existing, place, name) ?? null,
    async list(place, labels) {
      const items = existing
        .filter((object) => isAt(object, place) && hasLabels(object, labels))
        .map((object) => toListItem(object))
      const kind = textAt(items[0] ?? {}, 'kind') ?? ''
      return { apiVersion: place.apiVersion, kind: `${kind}List`, metadata: {}, items }
    },
    async resourceOf(apiVersion, kind) {
      if (/^[A-Z][A-Za-z0-9]*$/.test(kind)) return pluralize(kind)
      throw new AdmissionError('CLUSTER_REFUSED', `${apiVersion} has no kind ${kind}`)
    },
  }
  return { session: () => session }
}

/** A resource is being created in the namespace, so it exists even if undeclared. */
export function getNamespaceObject(existing: readonly JsonObject[], name: string): JsonRecord {
  return found(existing, NAMESPACES, name) ?? bareNamespace(name)
}

function bareNamespace(name: string): JsonRecord {
  const metadata = { name, labels: { 'kubernetes.io/metadata.name': name } }
  return { apiVersion: 'v1', kind: 'Namespace', metadata }
}

const NAMESPACES: Collection = { apiVersion: 'v1', resource: 'namespaces', namespace: '' }

function found(
  existing: readonly JsonObject[],
  place: Collection,
  name: string,
): JsonRecord | undefined {
  return existing.find(
    (object) => isAt(object, place) && textAt(object, 'metadata', 'name') === name,
  )
}

function isAt(object: JsonObject, { apiVersion, resource, namespace }: Collection): boolean {
  return (
    textAt(object, 'apiVersion') === apiVersion &&
    pluralize(textAt(object, 'kind') ?? '') === resource &&
    (namespace === '' || (textAt(object, 'metadata', 'namespace') ?? 'default') === namespace)
  )
}

function hasLabels(object: JsonObject, selector: JsonValue): boolean {
  const { labels } = objectAt(object, 'metadata')
  if (!isJsonObject(selector)) return true
  return Object.entries(selector).every(
    ([name, value]) => isJsonObject(labels) && labels[name] === value,
  )
}
