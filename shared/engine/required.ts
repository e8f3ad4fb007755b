import { type RequestView, runsImages } from '../policy/request-view.ts'
import type { Finding } from './evaluation.ts'
import type { CallCache } from './host-calls/call-cache.ts'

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

function missingEvidence(image: string, isAttempted: boolean): string {
  return isAttempted
    ? `image ${image} failed signature or attestation verification`
    : `image ${image} is not verified: no policy performed a signature or attestation check on it`
}
