import { pinnedDigest } from '../../image/pin.ts'
import { MAX_RECORDED } from '../../limits/events.ts'
import { type CompiledPolicy, type PolicyOutline, policyKey } from '../../policy/types.ts'
import type { SealUse } from '../../seal/incoming.ts'
import type { Finding } from '../finding.ts'
import type { Resolver } from '../host-calls/resolver.ts'
import type { PinningFailure } from '../pinning.ts'
import { toPolicyRecord, truncateRecorded } from './policy-record.ts'

/** Warnings about exceptions on one denial: enough to act on, few enough to read. */
const MAX_EXCEPTION_ERROR_WARNINGS = 5

/** The rule name that Kyverno reports for such a finding. */
export function getRuleName({ prepared, status, stage, exempt }: Finding): string {
  if (exempt) return 'exception'
  if (status !== 'error') return prepared.policy.name
  return stage === 'namespaceSelector' ? 'match' : 'evaluation'
}

/**
 * Warnings about images that mutate could not pin. Left out for Audit-only policies, and for those
 * whose finding already says so.
 */
export function unpinnedWarnings(
  failures: readonly PinningFailure[],
  findings: readonly Finding[],
): string[] {
  const speaking = findings.filter(
    ({ status, isUnpinned, summary }) => isUnpinned || (status === 'error' && summary),
  )
  return failures
    .filter(({ policy }) => !speaking.some(({ prepared }) => prepared.policy === policy))
    .filter(({ policy }) => policy.validationActions.some((action) => action !== 'Audit'))
    .map(({ policy, message }) => `Policy ${policy.name} error: ${message}`)
}

/** Warns of the exceptions that could not be evaluated for a failure. Audit-only policies give none. */
export function exceptionErrorWarnings(findings: readonly Finding[]): string[] {
  const texts = findings
    .filter(({ status }) => status === 'fail' || status === 'error')
    .filter(({ prepared }) => prepared.policy.validationActions.some((name) => name !== 'Audit'))
    .flatMap(({ unjudged = [] }) => unjudged)
  return [...new Set(texts)].slice(0, MAX_EXCEPTION_ERROR_WARNINGS)
}

/**
 * Shortens digests in a reason, where they would push the rest off the line. The log has them in
 * full.
 */
export function withoutDigests(reason: string): string {
  return reason
    .replace(/@sha256:[0-9a-f]{64}/g, '')
    .replace(/(sha256[:-][0-9a-f]{7})[0-9a-f]{57}/g, '$1…')
}

/** The engine's part of a decision's log line, truncated, with counts of what was omitted. */
export function toRecord(
  findings: readonly Finding[],
  { resolver, seal }: { resolver: Resolver; seal: SealUse },
): Record<string, unknown> {
  const images = new Set<string>()
  for (const finding of findings) for (const image of finding.images) images.add(image)
  const reasons = findings.filter(({ status }) => status !== 'pass').flatMap((each) => each.reasons)
  return {
    policies: findings.map(toPolicyRecord),
    images: [...images]
      .slice(0, MAX_RECORDED)
      .map((image) => ({ image: truncateRecorded(image), digest: pinnedDigest(image) })),
    reasons: reasons.slice(0, MAX_RECORDED).map(({ image, reason, ...whose }) => ({
      image: truncateRecorded(image),
      ...whose,
      reason: truncateRecorded(reason),
    })),
    ...omitted('imagesOmitted', images.size),
    ...omitted('reasonsOmitted', reasons.length),
    seal: 'reason' in seal ? `${seal.status}: ${seal.reason}` : seal.status,
    calls: resolver.calls,
  }
}

function omitted(name: string, count: number): Record<string, number> {
  return count > MAX_RECORDED ? { [name]: count - MAX_RECORDED } : {}
}

/**
 * A policy's key in the outcomes annotation: its name, as in Kyverno, or `namespace/name` if a
 * cluster-wide policy has the same name.
 */
export function recordKey(policy: CompiledPolicy, all: readonly PolicyOutline[]): string {
  const isTaken =
    policy.namespace !== undefined &&
    all.some(({ kind, name }) => kind === 'ImageValidatingPolicy' && name === policy.name)
  return isTaken ? policyKey(policy) : policy.name
}
