import type { Operation } from '../admission/types.ts'
import type { AppliedPolicy, AppliedReason, ReviewPhase } from '../engine/types.ts'
import { isMutatingKind } from '../policy/types.ts'

/**
 * Statuses as policy reports spell them. `warn`: admitted unevaluated, because failurePolicy is
 * Ignore.
 */
export type EventStatus = 'pass' | 'fail' | 'error' | 'skip' | 'warn'
export const EVENT_STATUSES: readonly EventStatus[] = ['fail', 'error', 'warn', 'skip', 'pass']

/** An image that a policy looked at. */
export interface EventImage {
  image: string
  /** Where the image string has one. */
  digest?: string | undefined
  /** Attestors whose signature was good, and `attestor/attestation` where an attestation of theirs was. */
  verifiedBy: string[]
  /** Who those signers were: the names in a certificate, or a key with its fingerprint. */
  identities?: string[] | undefined
}

/** An image that a policy did not look at, because of an exception. */
export interface ExemptImage extends Pick<EventImage, 'image' | 'digest'> {
  /** Absent if the event's `exceptions` cover the whole policy. */
  exception?: string | undefined
}

/** What a request is about. An ImageReview is a resource of its own, without a name. */
export interface EventResource {
  group: string
  version: string
  resource: string
  subresource?: string
  kind: string
  namespace?: string
  name?: string
  generateName?: string
  /** `metadata.uid` of the object, once it has one. */
  uid?: string
}

/**
 * One policy's result for one request, for logs and external sinks. It holds no token, credential,
 * object or user; the decision's log line with the same `uid` has a hash of the user.
 */
export interface PolicyEvent {
  event: 'policy'
  /** The same for the same decision however often it is delivered. */
  id: string
  /** RFC 3339. */
  time: string
  cluster: string
  phase: ReviewPhase
  /** Of the AdmissionRequest; an ImageReview has one of its own. */
  uid: string
  /** Absent for image reviews, which do not say. */
  operation?: Operation | undefined
  resource: EventResource
  dryRun?: true | undefined
  /** The verdict on the request. */
  verdict: 'allow' | 'deny'
  /**
   * `name`, or `namespace/name` of a namespaced policy. Absent when the request was denied before
   * any policy was evaluated.
   */
  policy?: string | undefined
  policyKind?: AppliedPolicy['kind'] | undefined
  autogen?: 'defaults' | 'cronjobs' | 'extract' | undefined
  /** As Kyverno names it: the policy's own name, `exception` for what an exception skipped. */
  rule?: string | undefined
  policyHash?: string | undefined
  /** From the policy's `policies.kyverno.io/` annotations. */
  category?: string | undefined
  severity?: string | undefined
  status: EventStatus
  /** The action that this policy caused. In the mutate phase, only a MutatingPolicy denies. */
  action: 'deny' | 'warn' | 'audit' | 'allow'
  message?: string | undefined
  /** The position of the validation that ended a ValidatingPolicy. */
  validationIndex?: number | undefined
  /** A MutatingPolicy has changed the object, or would have outside audit mode. */
  mutated?: true | undefined
  /** The policy's own audit annotations. */
  properties?: Record<string, string> | undefined
  images: EventImage[]
  imagesOmitted?: number | undefined
  /** Absent in the logs of 0.10.0 and earlier. */
  exempt?: ExemptImage[] | undefined
  exemptOmitted?: number | undefined
  /** Why signatures were rejected. Absent on a pass or a skip, and in logs of earlier releases. */
  reasons?: AppliedReason[] | undefined
  reasonsOmitted?: number | undefined
  exceptions?: string[] | undefined
  /** Verifications by the source of their result. */
  checks: { sealed: number; cached: number; live: number }
  /** `open`, `absent`, `unused`, or why the seal was rejected. */
  seal?: string | undefined
  /** The whole review, milliseconds. */
  ms: number
  /** Start of the hash of the policies and the config that decided. */
  deployment: string
  /** The trace id of the caller's `traceparent`. */
  trace?: string | undefined
  /** The cluster is in audit mode: nothing is denied. */
  mode?: 'audit' | undefined
}

/** False for an image policy's result in the mutate phase, which validate gives again. */
export function isFinal({ phase, policyKind }: Pick<PolicyEvent, 'phase' | 'policyKind'>): boolean {
  return phase !== 'mutate' || isMutatingKind(policyKind)
}
