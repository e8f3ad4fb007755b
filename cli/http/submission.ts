import type {
  AdmissionRequest,
  GroupVersionKind,
  GroupVersionResource,
  Operation,
  UserInfo,
} from '#shared/admission/types.ts'
import { objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import type { Catalog } from '#shared/tools/apiserver/catalog.ts'
import type { ChainRequest } from '#shared/tools/apiserver/types.ts'

/** What a client asks the API server to do. */
export interface Submission {
  operation: Operation
  /** The new object; null on DELETE. */
  object: JsonObject | null
  /** The object as stored; null on CREATE. */
  oldObject?: JsonObject | null
  /** `ephemeralcontainers`, `status`, `scale`; the object itself when absent. */
  subResource?: string
  /** Used if the object has no `metadata.namespace`. */
  namespace?: string
  userInfo?: UserInfo
  dryRun?: boolean
}

/** Irregular resource names; any other kind is lower-cased with an `s` appended. */
const RESOURCES: Readonly<Record<string, string>> = { NetworkPolicy: 'networkpolicies' }

const DEVELOPER: UserInfo = { username: 'dev@example.com', groups: ['system:authenticated'] }

/** A submission as the chain takes it. A kind that is not served gets the chain's 404. */
export function toChainRequest(submission: Submission, catalog: Catalog): ChainRequest {
  const { operation, object, oldObject, subResource, userInfo = DEVELOPER, dryRun } = submission
  const subject = oldObject ?? object ?? {}
  const served = catalog.resourceOf(stringAt(subject, 'apiVersion'), stringAt(subject, 'kind'))
  return {
    operation,
    resource: served?.gvr ?? getResource(getKind(subject)),
    subresource: subResource,
    namespace: stringAt(subject, 'metadata', 'namespace') || submission.namespace,
    user: userInfo,
    dryRun,
    object: object ?? undefined,
    stored: oldObject ?? undefined,
  }
}

/**
 * An AdmissionRequest around objects as they are written, for calling the engine without an API
 * server: nothing is defaulted or validated, and any kind will do. Each has its own uid.
 */
export function toAdmissionRequest(submission: Submission): AdmissionRequest {
  const { object, oldObject = null } = submission
  const subject = object ?? oldObject ?? {}
  const metadata = objectAt(subject, 'metadata')
  const kind = getKind(subject)
  const resource = getResource(kind)
  const namespace = getString(metadata.namespace) ?? submission.namespace
  const name = getString(metadata.name)
  return {
    uid: crypto.randomUUID(),
    kind,
    resource,
    requestKind: kind,
    requestResource: resource,
    ...(submission.subResource === undefined
      ? {}
      : { subResource: submission.subResource, requestSubResource: submission.subResource }),
    ...(name === undefined ? {} : { name }),
    ...(namespace === undefined ? {} : { namespace }),
    operation: submission.operation,
    userInfo: submission.userInfo ?? DEVELOPER,
    object,
    oldObject,
    dryRun: submission.dryRun ?? false,
    options: getOptions(submission.operation),
  }
}

function getKind(object: JsonObject): GroupVersionKind {
  const [version = '', group = ''] = (getString(object.apiVersion) ?? '').split('/').reverse()
  return { group, version, kind: getString(object.kind) ?? '' }
}

function getResource({ group, version, kind }: GroupVersionKind): GroupVersionResource {
  return { group, version, resource: RESOURCES[kind] ?? `${kind.toLowerCase()}s` }
}

function getOptions(operation: Operation): JsonValue {
  if (operation === 'CONNECT') return null
  const kinds = { CREATE: 'CreateOptions', UPDATE: 'UpdateOptions', DELETE: 'DeleteOptions' }
  return { kind: kinds[operation], apiVersion: 'meta.k8s.io/v1' }
}

function getString(value: JsonValue | undefined): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined
}
