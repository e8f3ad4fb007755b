import type { AdmissionRequest } from '../admission/types.ts'
import type {
  AppliedCheck,
  AppliedPolicy,
  AppliedReason,
  EngineDecision,
  ReviewPhase,
} from '../engine/types.ts'
import { pinnedDigest } from '../image/pin.ts'
import { fieldAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'
import {
  MAX_EVENT_PROPERTIES,
  MAX_EVENT_REASONS,
  MAX_RECORDED,
  MAX_RECORDED_CHARS,
} from '../limits/events.ts'
import { denies } from '../policy/decide.ts'
import { getClusterScope } from '../policy/types.ts'
import { truncate } from '../truncate.ts'
import { hideCredentials } from '../url-credentials.ts'
import {
  type EventImage,
  type EventResource,
  type EventStatus,
  type ExemptImage,
  isFinal,
  type PolicyEvent,
} from './event.ts'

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
    message: cut(hideCredentials(message)),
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
  const exempt = getExemptImages(applied)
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
    message: status === 'pass' && !applied.isExempt ? undefined : cut(hideCredentials(message)),
    validationIndex: applied.validationIndex,
    mutated: applied.mutated,
    properties: boundedProperties(applied.auditAnnotations),
    images: getImages(applied),
    imagesOmitted: omitted > 0 ? omitted : undefined,
    exempt: exempt.length > 0 ? exempt.slice(0, MAX_RECORDED) : undefined,
    exemptOmitted: exempt.length > MAX_RECORDED ? exempt.length - MAX_RECORDED : undefined,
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

function getAction(
  { status, validationActions, kind }: AppliedPolicy,
  phase: ReviewPhase,
  mode: 'audit' | undefined,
) {
  if (status === 'warn') return 'warn'
  if (status !== 'fail' && status !== 'error') return 'allow'
  if (isFinal({ phase, policyKind: kind }) && denies({ validationActions })) {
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
  for (const { image, status, attestor, attestation, platformDigest, signer } of checks) {
    const entry = found.get(image)
    if (status !== 'verified' || entry === undefined) continue
    const by = attestation === undefined ? attestor : `${attestor}/${attestation}`
    const { verifiedBy, identities = [] } = entry
    // An index is listed once as verified by an attestor, and only if none of its platforms lacks that.
    const lacks = (each: AppliedCheck) =>
      each.status !== 'verified' &&
      each.image === image &&
      each.attestor === attestor &&
      each.attestation === attestation
    if (!platformDigest || !(verifiedBy.includes(by) || checks.some(lacks))) verifiedBy.push(by)
    if (signer && verifiedBy.includes(by) && !identities.includes(cut(signer)))
      entry.identities = [...identities, cut(signer)]
  }
  return [...found.values()]
}

function getExemptImages({ exempted, skippedImages }: AppliedPolicy): ExemptImage[] {
  return (skippedImages ?? [...(exempted?.keys() ?? [])]).map((image) => ({
    image: cut(image),
    digest: pinnedDigest(image),
    exception: exempted?.get(image),
  }))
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
  return Object.fromEntries(entries.map(([key, value]) => [cut(key), cut(hideCredentials(value))]))
}

function cut(text: string): string {
  return truncate(text, MAX_RECORDED_CHARS)
}
