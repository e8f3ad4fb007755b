import { findController, type Owner } from '#shared/admission/owner.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { REPORT_APIS } from '#shared/events/policy-report.ts'
import { textAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'

/** What a review is about, in the terms of object references. */
export interface ReviewSubject {
  /** Undefined for a cluster-scoped object. */
  namespace: string | undefined
  object: Owner
  controller: Owner | undefined
  /**
   * Set if the request carries no stored object, but a Scale, an Eviction, the options of `exec` or
   * the like. `object` is then the parent, though its `kind` is still that of the request.
   */
  via?: { resource: string; subresource: string }
  isNew: boolean
  isDenied: boolean
}

/** The API groups that the sink writes to. */
const OWN_GROUPS = [
  'events.k8s.io',
  ...Object.values(REPORT_APIS).map(({ apiVersion }) => apiVersion.split('/')[0]),
]

/**
 * Undefined if the review must leave no trace in the cluster: a dry run, an ImageReview (which may
 * be one), an object without a name, and Events and reports, whose writes would cause more writes.
 */
export function getSubject(
  event: PolicyEvent,
  request: AdmissionRequest,
): ReviewSubject | undefined {
  const { phase, dryRun, verdict, operation, resource } = event
  const { group, version, kind, name, uid, namespace } = resource
  const isDenied = verdict === 'deny'
  // What mutate finds, validate finds again.
  const isFinal = phase === 'validate' || (phase === 'mutate' && isDenied)
  const isOwn = OWN_GROUPS.includes(group) || (group === '' && kind === 'Event')
  if (!isFinal || dryRun || isOwn || name === undefined) return undefined
  const { subresource } = resource
  const place = {
    namespace: group === '' && kind === 'Namespace' ? undefined : namespace,
    isDenied,
  }
  const apiVersion = group === '' ? version : `${group}/${version}`
  if (subresource !== undefined && (operation !== 'UPDATE' || subresource === 'scale')) {
    // Only a Scale is given its parent's uid by the API server.
    const object = {
      apiVersion,
      kind,
      name: getParentName(name, subresource),
      uid: getUid(request.oldObject),
    }
    const via = { resource: resource.resource, subresource }
    return { ...place, object, via, controller: undefined, isNew: false }
  }
  const isNew = operation === 'CREATE'
  return {
    ...place,
    object: {
      apiVersion,
      kind,
      name,
      // Each attempt to create a denied object has another uid.
      uid: isNew && isDenied ? undefined : uid,
    },
    controller: findController(request.object ?? request.oldObject),
    isNew,
  }
}

/** The name in a request to a proxy is `name`, `name:port` or `scheme:name:port`. */
function getParentName(name: string, subresource: string): string {
  return subresource === 'proxy' ? (name.split(':').at(-2) ?? name) : name
}

/** The `metadata.uid` of an object. */
export function getUid(object: JsonObject | null | undefined): string | undefined {
  return textAt(object, 'metadata', 'uid')
}

/** True for the cause of a denial, and for a violation that was admitted. */
export function isFinding({ verdict, action, status }: PolicyEvent): boolean {
  return verdict === 'deny' ? action === 'deny' : status !== 'pass' && status !== 'skip'
}
