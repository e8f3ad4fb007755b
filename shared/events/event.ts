import type { AdmissionRequest, Operation } from '../admission/types.ts'
import type { AppliedPolicy, AppliedReason, EngineDecision, ReviewPhase } from '../engine/types.ts'
import { pinnedDigest } from '../image/pin.ts'
import { fieldAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'
import {
  MAX_EVENT_PROPERTIES,
  MAX_EVENT_REASONS,
  MAX_RECORDED,
  MAX_RECORDED_CHARS,
} from '../limits/events.ts'
import { getClusterScope, isMutatingKind } from '../policy/types.ts'
import { truncate } from '../truncate.ts'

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

/** A review with its response. */
export interface Reviewed {
  cluster: string
  phase: ReviewPhase
  request: AdmissionRequest
  decision: EngineDecision
  /** When the response was sent, in epoch milliseconds. */
  time: number
  ms: number
  deployment: string
  trace?: string | undefined
  mode?: 'enforce' | 'audit' | undefined
}

/**
 * One event for every applied policy with a wanted status, or a single event without a policy for a
 * denial that no policy caused.
 */
export function policyEvents(
  reviewed: Reviewed,
  wants: (status: EventStatus) => boolean = () => true,
): PolicyEvent[] {
  const { decision } = reviewed
  const applied = decision.applied?.() ?? []
  if (applied.length === 0) {
    const denial = decision.status ?? decision.audited
    return denial === undefined || !wants('error') ? [] : [withoutPolicy(reviewed, denial.message)]
  }
  const wanted = applied.filter(({ status }) => wants(status))
  if (wanted.length === 0) return []
  const common = getCommon(reviewed)
  return wanted.map((policy) => getEvent(common, policy))
}

type Common = ReturnType<typeof getCommon>

function getCommon(reviewed: Reviewed) {
  const { cluster, phase, request, decision, time, ms, deployment, trace, mode } = reviewed
  const { seal } = decision.record
  return {
    event: 'policy' as const,
    time: new Date(time).toISOString(),
    cluster,
    phase,
    uid: request.uid,
    operation: phase === 'image-review' ? undefined : request.operation,
    resource: phase === 'image-review' ? getReview(request) : getResource(request),
    dryRun: request.dryRun === true ? (true as const) : undefined,
    verdict: decision.allowed ? ('allow' as const) : ('deny' as const),
    seal: typeof seal === 'string' ? seal : undefined,
    ms,
    deployment,
    trace,
    mode: mode === 'audit' ? mode : undefined,
  }
}

function withoutPolicy(reviewed: Reviewed, message: string): PolicyEvent {
  const common = getCommon(reviewed)
  return {
    ...common,
    id: `${common.uid}:${reviewed.phase}`,
    status: 'error',
    action: reviewed.mode === 'audit' || reviewed.decision.audited ? 'audit' : 'deny',
    message: cut(message),
    images: [],
    checks: { sealed: 0, cached: 0, live: 0 },
  }
}

/** The fields are listed one by one, because a spread would cost more than the rest together. */
function getEvent(common: Common, applied: AppliedPolicy): PolicyEvent {
  const { phase, mode } = common
  const { policy, autogen, status, message, images, exceptions } = applied
  // A stale webhook gets both an image policy and a ValidatingPolicy of one name.
  const scope = getClusterScope(applied)
  const variant = `${autogen === undefined ? '' : `:${autogen}`}${scope === 'ivpol' ? '' : `:${scope}`}`
  const omitted = new Set(images).size - MAX_RECORDED
  const reasons = status === 'pass' || status === 'skip' ? undefined : applied.reasons
  const reasonsOmitted = (reasons?.length ?? 0) - MAX_EVENT_REASONS
  return {
    event: common.event,
    id: `${common.uid}:${phase}:${policy}${variant}`,
    time: common.time,
    cluster: common.cluster,
    phase,
    uid: common.uid,
    operation: common.operation,
    resource: common.resource,
    dryRun: common.dryRun,
    verdict: common.verdict,
    policy,
    policyKind: applied.kind,
    autogen,
    rule: status === 'skip' ? 'exception' : policy.slice(policy.indexOf('/') + 1),
    policyHash: applied.policyHash.slice(0, 12),
    category: applied.category && cut(applied.category),
    severity: applied.severity && cut(applied.severity),
    status,
    action: getAction(applied, phase, mode),
    message: status === 'pass' && !applied.isExempt ? undefined : cut(message),
    validationIndex: applied.validationIndex,
    mutated: applied.mutated,
    properties: boundedProperties(applied.auditAnnotations),
    images: getImages(applied),
    imagesOmitted: omitted > 0 ? omitted : undefined,
    reasons: reasons?.slice(0, MAX_EVENT_REASONS).map(boundedReason),
    reasonsOmitted: reasonsOmitted > 0 ? reasonsOmitted : undefined,
    exceptions: exceptions.length > 0 ? exceptions.slice(0, MAX_RECORDED) : undefined,
    checks: getCounts(applied),
    seal: common.seal,
    ms: common.ms,
    deployment: common.deployment,
    trace: common.trace,
    mode,
  }
}

/** False for an image policy's result in the mutate phase, which validate gives again. */
export function isFinal({ phase, policyKind }: Pick<PolicyEvent, 'phase' | 'policyKind'>): boolean {
  return phase !== 'mutate' || isMutatingKind(policyKind)
}

function getAction(
  { status, validationActions, kind }: AppliedPolicy,
  phase: ReviewPhase,
  mode: 'audit' | undefined,
) {
  if (status === 'warn') return 'warn'
  if (status !== 'fail' && status !== 'error') return 'allow'
  if (isFinal({ phase, policyKind: kind }) && validationActions.includes('Deny')) {
    return mode === 'audit' ? 'audit' : 'deny'
  }
  if (validationActions.includes('Warn')) return 'warn'
  return phase === 'mutate' ? 'allow' : 'audit'
}

function getImages({ images, checks, reasons }: AppliedPolicy): EventImage[] {
  const found = new Map<string, EventImage>()
  // If the list is truncated, the failing images must stay in it.
  const failed = images.length > MAX_RECORDED ? reasons.map(({ image }) => image) : []
  for (const image of failed.length > 0 ? [...failed, ...images] : images) {
    if (found.size === MAX_RECORDED) break
    found.set(image, { image: cut(image), digest: pinnedDigest(image), verifiedBy: [] })
  }
  for (const { image, status, attestor, attestation } of checks) {
    if (status !== 'verified') continue
    const by = attestation === undefined ? attestor : `${attestor}/${attestation}`
    found.get(image)?.verifiedBy.push(by)
  }
  return [...found.values()]
}

function boundedReason({ image, attestor, attestation, reason }: AppliedReason): AppliedReason {
  return { image: cut(image), attestor, attestation, reason: cut(reason) }
}

function getCounts({ checks }: AppliedPolicy): PolicyEvent['checks'] {
  const counts = { sealed: 0, cached: 0, live: 0 }
  for (const { from } of checks) counts[from]++
  return counts
}

function getReview({ namespace }: AdmissionRequest): EventResource {
  const review = { group: 'imagepolicy.k8s.io', version: 'v1alpha1', resource: 'imagereviews' }
  return { ...review, kind: 'ImageReview', ...(namespace && { namespace }) }
}

function getResource(request: AdmissionRequest): EventResource {
  const { resource, kind, subResource, namespace } = request
  const metadata = getMetadata(request.object ?? request.oldObject)
  const name = request.name || metadata('name')
  const [generateName, uid] = [metadata('generateName'), metadata('uid')]
  return {
    group: resource.group,
    version: resource.version,
    resource: resource.resource,
    ...(subResource && { subresource: subResource }),
    kind: kind.kind,
    ...(namespace && { namespace }),
    ...(name && { name }),
    ...(generateName && { generateName }),
    ...(uid && { uid }),
  }
}

/** Returns a reader of `metadata` strings that ignores implausibly long ones. */
function getMetadata(object: JsonObject | null): (key: string) => string | undefined {
  return (key) => {
    const value = fieldAt(object, 'metadata', key)
    return typeof value === 'string' && value.length <= MAX_RECORDED_CHARS ? value : undefined
  }
}

function boundedProperties(
  annotations: Readonly<Record<string, string>>,
): Record<string, string> | undefined {
  const entries = Object.entries(annotations).slice(0, MAX_EVENT_PROPERTIES)
  if (entries.length === 0) return undefined
  return Object.fromEntries(entries.map(([key, value]) => [cut(key), cut(value)]))
}

function cut(text: string): string {
  return truncate(text, MAX_RECORDED_CHARS)
}
