import type { AdmissionRequest } from '#shared/admission/types.ts'
import { getController, type Owner } from '#shared/fleet/reports/owners.ts'
import { getOwn } from '#shared/json.ts'
import type { PolicyEvent } from '#shared/reports/event.ts'
import { REPORT_APIS } from '#shared/reports/policy-report.ts'

/** What a review is about, in the terms of object references. */
export interface Subject {
  /** Undefined for a cluster-scoped object. */
  namespace: string | undefined
  object: Omit<Owner, 'uid'> & { uid: string | undefined }
  controller: Owner | undefined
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
export function getSubject(event: PolicyEvent, request: AdmissionRequest): Subject | undefined {
  const { phase, dryRun, verdict, operation, resource } = event
  const { group, version, kind, name, uid, namespace } = resource
  const isDenied = verdict === 'deny'
  // What mutate finds, validate finds again.
  const isFinal = phase === 'validate' || (phase === 'mutate' && isDenied)
  const isOwn = OWN_GROUPS.includes(group) || (group === '' && kind === 'Event')
  if (!isFinal || dryRun || isOwn || name === undefined) return undefined
  const isNew = operation === 'CREATE'
  const stored = request.object ?? request.oldObject
  return {
    namespace: group === '' && kind === 'Namespace' ? undefined : namespace,
    object: {
      apiVersion: group === '' ? version : `${group}/${version}`,
      kind,
      name,
      // Each attempt to create a denied object has another uid.
      uid: isNew && isDenied ? undefined : uid,
    },
    controller: getController(stored === null ? undefined : getOwn(stored, 'metadata')),
    isNew,
    isDenied,
  }
}

/** True for the cause of a denial, and for a violation that was admitted. */
export function isFinding({ verdict, action, status }: PolicyEvent): boolean {
  return verdict === 'deny' ? action === 'deny' : status !== 'pass' && status !== 'skip'
}
