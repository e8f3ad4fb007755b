import { isPod } from '../admission/workloads.ts'
import { isPinned } from '../image/pin.ts'
import { denies } from '../policy/decide.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { type RequestView, runsImages } from '../policy/request-view.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import { isNewImage } from '../policy/update/new-images.ts'
import type { Finding } from './finding.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import { hasRequiredSignature } from './required-signature.ts'
import type { EngineCall } from './types.ts'

/** What the evidence of one request is taken from. */
export interface EvidenceScope extends Pick<EngineCall, 'signers'> {
  view: RequestView
  /** The request as it was sent, if `view` has digests that its object will not get. */
  sent?: RequestView
  callCache: CallCache
}

/**
 * Enforces `validationConfigurations.required`: every matched image of a passing policy must have
 * been verified, by signature or attestation, by some policy of its scope. For a default-deny
 * policy, that has to be a signer's policy. The first image that was not turns the pass into a
 * failure. Exempt images and DELETE requests need no evidence, nor do the images that run already
 * when `kubectl debug` adds a container.
 */
export function requireEvidence(findings: readonly Finding[], scope: EvidenceScope): Finding[] {
  const { view, sent = view, callCache } = scope
  if (!runsImages(view)) return [...findings]
  return findings.map((finding) => {
    const { status, prepared } = finding
    const { policy } = prepared
    if (status !== 'pass' || finding.failedOpen || !policy.required) return finding
    // A policy may have been evaluated with either form of an added tag.
    const isAdded = (image: string) => [view, sent].some((of) => isNewImage(prepared, of, image))
    const images = finding.images
      .filter((each) => !prepared.debug || isAdded(each))
      .filter((each) => !hasEvidence(policy, each, scope))
    const [image] = images
    if (image === undefined) return finding
    const isAttempted = callCache.evidence(policy, image) === 'attempted'
    const message = missingEvidence(image, isAttempted)
    const failed: Finding = { ...finding, status: 'fail', image, message }
    return isDefaultDeny(policy) ? { ...failed, images, lacksSigner: true } : failed
  })
}

function hasEvidence(policy: CompiledPolicy, image: string, scope: EvidenceScope): boolean {
  const { view, callCache } = scope
  if (callCache.evidence(policy, image) !== 'verified') return false
  if (!isDefaultDeny(policy)) return true
  return callCache.evaluated.some(
    (signer) =>
      countsFor(policy, signer.policy, scope) &&
      !isLeftUnpinned(signer, image, view) &&
      hasRequiredSignature(signer, image, view, callCache),
  )
}

/**
 * True if what `signer` verifies may count for a default-deny policy. For one that denies, the
 * signer's policy has to deny too. One that does not deny foretells what it will do once all deny.
 */
export function countsFor(
  policy: CompiledPolicy,
  signer: CompiledPolicy,
  { signers }: Pick<EngineCall, 'signers'>,
): boolean {
  return (
    signer.kind === 'ImageValidatingPolicy' &&
    (denies(signer) || !denies(policy)) &&
    (signers?.includes(signer.name) ?? true)
  )
}

/**
 * True for a Pod's tag that the signer's policy would deny without its exception. The tag may be
 * moved to an unsigned image before the node pulls it.
 */
function isLeftUnpinned(signer: PreparedPolicy, image: string, view: RequestView): boolean {
  return (
    signer.policy.verifyDigest &&
    !isPinned(image) &&
    isPod(view.request) &&
    isNewImage(signer, view, image)
  )
}

/** True if the policy has `required` and one of its images is not verified yet. */
function lacksEvidence({ prepared: { policy }, images }: Finding, scope: EvidenceScope): boolean {
  return policy.required && images.some((image) => !hasEvidence(policy, image, scope))
}

/** Two ways to run policies, whose verifications end up in the call cache. */
interface EvidenceSources {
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
  scope: EvidenceScope,
  { evaluateIfApplicable, evaluateUnconditionally }: EvidenceSources,
): Promise<void> {
  if (skipped.length > 0 && findings.some((each) => lacksEvidence(each, scope)))
    await evaluateIfApplicable(skipped)
  await evaluateUnconditionally(selectExempting(findings, scope))
}

/**
 * Selects the policies that an exception has kept from verifying images, if another policy relies
 * on those verifications for `required`. They are run without the exception, which would otherwise
 * cause a signed image to be denied.
 */
export function selectExempting(
  findings: readonly Finding[],
  scope: EvidenceScope,
): PreparedPolicy[] {
  // Allowed values can end a validation before it verifies, which default deny would hold against the image.
  const hasDefaultDeny = findings.some(({ prepared }) => isDefaultDeny(prepared.policy))
  const exempting = findings.filter(
    ({ exempt, exempted, exceptions }) =>
      exempt || exempted?.size || (hasDefaultDeny && exceptions),
  )
  const relies = (each: Finding) => each.status === 'pass' && lacksEvidence(each, scope)
  if (exempting.length === 0 || !runsImages(scope.view) || !findings.some(relies)) return []
  // An exempt tag may have no digest, so `verifyDigest` would fail the policy before it verifies.
  return exempting.map(({ prepared }) => ({ ...prepared, acceptsTags: true }))
}

function missingEvidence(image: string, isAttempted: boolean): string {
  return isAttempted
    ? `image ${image} failed signature or attestation verification`
    : `image ${image} is not verified: no policy performed a signature or attestation check on it`
}
