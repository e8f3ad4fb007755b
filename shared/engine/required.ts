import type { PreparedPolicy } from '../policy/prepare.ts'
import { type RequestView, runsImages } from '../policy/request-view.ts'
import { isNewImage } from '../policy/update/new-images.ts'
import type { Finding } from './finding.ts'
import type { CallCache } from './host-calls/call-cache.ts'

/**
 * Enforces `validationConfigurations.required`: every matched image of a passing policy must have
 * been verified, by signature or attestation, by some policy of its scope. The first that was
 * not turns the pass into a failure. Exempt images and DELETE requests need no evidence, nor do
 * the images that run already when `kubectl debug` adds a container.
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
    const image = images
      .filter((each) => !prepared.debug || isNewImage(prepared, view, each))
      .find((each) => callCache.evidence(prepared.policy, each) !== 'verified')
    if (image === undefined) return finding
    const isAttempted = callCache.evidence(prepared.policy, image) === 'attempted'
    return { ...finding, status: 'fail', image, message: missingEvidence(image, isAttempted) }
  })
}

/** True if the policy has `required` and one of its images is not verified yet. */
function lacksEvidence({ prepared, images }: Finding, callCache: CallCache): boolean {
  return (
    prepared.policy.required &&
    images.some((image) => callCache.evidence(prepared.policy, image) !== 'verified')
  )
}

/** Two ways to run policies, whose verifications end up in `callCache`. */
interface EvidenceSources {
  callCache: CallCache
  /** Evaluates the policies, honouring their match conditions and exceptions. */
  evaluateIfApplicable(policies: readonly PreparedPolicy[]): Promise<unknown>
  /** Evaluates the policies, ignoring their match conditions and exceptions. */
  evaluateUnconditionally(policies: readonly PreparedPolicy[]): Promise<unknown>
}

/**
 * Runs skipped and excepted policies if another policy has `required` and needs their
 * verifications. Their own results are ignored.
 */
export async function gatherEvidence(
  findings: readonly Finding[],
  skipped: readonly PreparedPolicy[],
  view: RequestView,
  { callCache, evaluateIfApplicable, evaluateUnconditionally }: EvidenceSources,
): Promise<void> {
  if (skipped.length > 0 && findings.some((each) => lacksEvidence(each, callCache)))
    await evaluateIfApplicable(skipped)
  await evaluateUnconditionally(selectExempting(findings, view, callCache))
}

/**
 * Selects the policies that an exception has kept from verifying images, if another policy relies
 * on those verifications for `required`. They are run without the exception, which would otherwise
 * cause a signed image to be denied.
 */
export function selectExempting(
  findings: readonly Finding[],
  view: RequestView,
  callCache: CallCache,
): PreparedPolicy[] {
  const exempting = findings.filter(({ exempt, exempted }) => exempt || exempted?.size)
  const relies = (each: Finding) => each.status === 'pass' && lacksEvidence(each, callCache)
  if (exempting.length === 0 || !runsImages(view) || !findings.some(relies)) return []
  // An exempt tag may have no digest, so `verifyDigest` would fail the policy before it verifies.
  return exempting.map(({ prepared }) => ({
    ...prepared,
    policy: { ...prepared.policy, verifyDigest: false },
  }))
}

function missingEvidence(image: string, isAttempted: boolean): string {
  return isAttempted
    ? `image ${image} failed signature or attestation verification`
    : `image ${image} is not verified: no policy performed a signature or attestation check on it`
}
