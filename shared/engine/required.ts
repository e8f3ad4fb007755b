import { type RequestView, runsImages } from '../policy/request-view.ts'
import type { Finding } from './evaluation.ts'
import type { CallLedger } from './host-calls/ledger.ts'

/**
 * Enforces `validationConfigurations.required`: every matched image of a passing policy must have
 * been verified, by signature or attestation, by some policy of this request. The first that was
 * not turns the pass into a failure. Exempt images and DELETE requests need no evidence.
 */
export function requireEvidence(
  findings: readonly Finding[],
  view: RequestView,
  ledger: CallLedger,
): Finding[] {
  if (!runsImages(view)) return [...findings]
  return findings.map((finding) => {
    const { status, images, prepared } = finding
    if (status !== 'pass' || finding.failedOpen || !prepared.policy.required) return finding
    const image = images.find((each) => ledger.evidence(each) !== 'verified')
    if (image === undefined) return finding
    return { ...finding, status: 'fail', image, message: missingEvidence(image, ledger) }
  })
}

/** True if the policy has `required` and one of its images is not verified yet. */
export function lacksEvidence({ prepared, images }: Finding, ledger: CallLedger): boolean {
  return prepared.policy.required && images.some((image) => ledger.evidence(image) !== 'verified')
}

function missingEvidence(image: string, ledger: CallLedger): string {
  return ledger.evidence(image) === 'attempted'
    ? `image ${image} failed signature or attestation verification`
    : `image ${image} is not verified: no policy performed a signature or attestation check on it`
}
