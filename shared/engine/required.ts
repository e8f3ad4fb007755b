import { type RequestView, runsImages } from '../policy/request-view.ts'
import type { Finding } from './evaluation.ts'
import type { CallLedger } from './facts/ledger.ts'

/**
 * The findings with `required` enforced (image-validating-policy.md 3.9): every matched image of a policy that passed must have been
 * verified by some policy of this request, by a signature or an attestation. The first image that was not turns the pass into a
 * failure. Exempt images are nobody's to verify, and neither are those of an object that is deleted.
 */
export function requireEvidence(
  findings: readonly Finding[],
  subject: RequestView,
  ledger: CallLedger,
): Finding[] {
  if (!runsImages(subject)) return [...findings]
  return findings.map((finding) => {
    const { status, images, prepared } = finding
    if (status !== 'pass' || finding.failedOpen || !prepared.policy.required) return finding
    const image = images.find((each) => ledger.evidence(each) !== 'verified')
    if (image === undefined) return finding
    return { ...finding, status: 'fail', image, message: missingEvidence(image, ledger) }
  })
}

/** True where a policy wants evidence of an image that nobody has verified so far. */
export function lacksEvidence({ prepared, images }: Finding, ledger: CallLedger): boolean {
  return prepared.policy.required && images.some((image) => ledger.evidence(image) !== 'verified')
}

function missingEvidence(image: string, ledger: CallLedger): string {
  return ledger.evidence(image) === 'attempted'
    ? `image ${image} failed signature or attestation verification`
    : `image ${image} is not verified: no policy performed a signature or attestation check on it`
}
