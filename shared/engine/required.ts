import type { PreparedPolicy } from '../policy/prepare.ts'
import { type RequestView, runsImages } from '../policy/request-view.ts'
import { evaluateAll, type Finding } from './evaluation.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import type { Resolver } from './host-calls/resolver.ts'

/**
 * Enforces `validationConfigurations.required`: every matched image of a passing policy must have
 * been verified, by signature or attestation, by some policy of its scope. The first that was
 * not turns the pass into a failure. Exempt images and DELETE requests need no evidence.
 */
export function requireEvidence(
  findings: readonly Finding[],
  view: RequestView,
  callCache: CallCache,
): Finding[] {
  if (!runsImages(view)) return [...findings]
  return findings.map((finding) => {
    const { status, images, prepared } = finding
    if (status !== 'pass' || finding.failedOpen || !prepared.policy.required) return finding
    const image = images.find((each) => callCache.evidence(prepared.policy, each) !== 'verified')
    if (image === undefined) return finding
    const isAttempted = callCache.evidence(prepared.policy, image) === 'attempted'
    return { ...finding, status: 'fail', image, message: missingEvidence(image, isAttempted) }
  })
}

/** True if the policy has `required` and one of its images is not verified yet. */
export function lacksEvidence({ prepared, images }: Finding, callCache: CallCache): boolean {
  return (
    prepared.policy.required &&
    images.some((image) => callCache.evidence(prepared.policy, image) !== 'verified')
  )
}

/**
 * Runs the policies from which an exception has exempted images as if it had not, where another
 * policy relies on their evidence. An exception would otherwise deny a signed image. Their
 * findings decide nothing.
 */
export async function verifyExemptImages(
  findings: readonly Finding[],
  view: RequestView,
  options: { callCache: CallCache; resolver: Resolver },
): Promise<Finding[]> {
  const exempting = findings.filter(({ exempt, exempted }) => exempt || exempted?.size)
  const relies = (each: Finding) => each.status === 'pass' && lacksEvidence(each, options.callCache)
  if (exempting.length === 0 || !runsImages(view) || !findings.some(relies)) return []
  const policies = exempting.map(({ prepared }) => forEvidenceOnly(prepared))
  return evaluateAll(policies, view, { ...options, exemptions: new Map() })
}

/** An exempt tag may be unpinned, which must not end the policy before it verifies. */
export function forEvidenceOnly(prepared: PreparedPolicy): PreparedPolicy {
  return { ...prepared, policy: { ...prepared.policy, verifyDigest: false } }
}

function missingEvidence(image: string, isAttempted: boolean): string {
  return isAttempted
    ? `image ${image} failed signature or attestation verification`
    : `image ${image} is not verified: no policy performed a signature or attestation check on it`
}
