import { isPod } from '../admission/workloads.ts'
import { isPinned } from '../image/pin.ts'
import { countsFor, isDefaultDeny } from '../policy/default-deny.ts'
import { IMAGE_CALLS } from '../policy/host-functions.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { type RequestView, runsImages } from '../policy/request-view.ts'
import { hasVerifiedSigner } from '../policy/required-signatures.ts'
import { type CompiledPolicy, policyKey } from '../policy/types.ts'
import { bringsImages, isNewImage } from '../policy/update/new-images.ts'
import type { Applied } from './apply-policies.ts'
import type { Finding } from './finding.ts'
import { type CallCache, createPass } from './host-calls/call-cache.ts'
import { isGood } from './host-calls/call-parts.ts'
import type { Lookups } from './host-calls/lookups.ts'
import type { EngineCall } from './types.ts'

/** What the evidence of one request is taken from. */
export interface EvidenceScope {
  view: RequestView
  /** The request as it was sent. `view` may have digests that its object will not get. */
  sent: RequestView
  callCache: CallCache
  call: EngineCall
  /** The keys of the policies that would deny the request. Default deny takes no evidence from them. */
  failing: ReadonlySet<string>
  /** Asks for what a signer's policy has not needed so far. Without it, only known answers are used. */
  lookups?: Lookups
}

/** A call's policies after an evaluation, before their `required` is enforced. */
export interface Evaluated {
  applied: Applied
  findings: readonly Finding[]
  scope: EvidenceScope
}

/**
 * Enforces `validationConfigurations.required`: every matched image of a passing policy must have
 * been verified, by signature or attestation, by some policy of its webhook. For a default-deny
 * policy, that has to be a signer's policy, in any webhook, that does not fail the request. The first image that was not turns the
 * pass into a failure.
 */
export function requireEvidence(finding: Finding, scope: EvidenceScope): Finding {
  const images = listUnverified(finding, scope)
  const [image] = images
  if (image === undefined) return finding
  const { policy } = finding.prepared
  const message = wasAttempted(policy, image, scope.callCache)
    ? `image ${image} failed signature or attestation verification`
    : `image ${image} is not verified: no policy performed a signature or attestation check on it`
  const failed: Finding = { ...finding, status: 'fail', image, message }
  if (!isDefaultDeny(policy)) return failed
  // One unsigned image fails its signer's policy, and the denial should not blame the signed ones.
  const unsigned = listUnverified(finding, { ...scope, failing: new Set() })
  const named = unsigned.length > 0 ? unsigned : images
  return { ...failed, image: named[0] ?? image, images: named, lacksSigner: true }
}

/**
 * Lists the keys of the policies whose findings deny a request, or would after their trial. An update
 * without a new image has none: nothing new runs, and a failure that the old object had is excused.
 */
export async function listFailing(
  findings: readonly Finding[],
  views: readonly RequestView[],
): Promise<ReadonlySet<string>> {
  const failing = new Set<string>()
  for (const { status, prepared } of findings) {
    if (status !== 'fail' && status !== 'error') continue
    for (const view of views)
      if (await bringsImages([prepared], view)) failing.add(policyKey(prepared.policy))
  }
  return failing
}

/**
 * The images of a passing policy for which its `required` has no evidence yet. Exempt images and
 * DELETE requests need none, nor do the images that run already when `kubectl debug` adds a container.
 */
export function listUnverified(finding: Finding, scope: EvidenceScope): string[] {
  const { status, prepared, failedOpen, images } = finding
  const { view, sent } = scope
  if (status !== 'pass' || failedOpen || !prepared.policy.required || !runsImages(view)) return []
  // A policy may have been evaluated with either form of an added tag.
  const isAdded = (image: string) => [view, sent].some((of) => isNewImage(prepared, of, image))
  return images
    .filter((each) => !prepared.debug || isAdded(each))
    .filter((each) => !hasEvidence(prepared.policy, each, scope))
}

function hasEvidence(policy: CompiledPolicy, image: string, scope: EvidenceScope): boolean {
  const { callCache, failing } = scope
  if (!isDefaultDeny(policy)) return callCache.evidence(policy, image) === 'verified'
  // A policy that got the tag has not seen the digest that was resolved for a trial.
  const view = isPinned(image) ? scope.view : scope.sent
  return callCache.evaluated.some(
    (signer) =>
      countsFor(policy, signer.policy) &&
      !failing.has(policyKey(signer.policy)) &&
      !isLeftUnpinned(signer, image, view) &&
      isSignedFor(signer, image, { ...scope, view }),
  )
}

/** True if a policy whose verifications `policy` could use has tried to verify the image. */
export function wasAttempted(policy: CompiledPolicy, image: string, callCache: CallCache): boolean {
  if (!isDefaultDeny(policy)) return callCache.evidence(policy, image) === 'attempted'
  return callCache.evaluated.some(
    (each) => !each.policy.namespace && callCache.learned(each.policy, image).length > 0,
  )
}

/** True if this request has shown the policy who made the image. */
export function isSignedFor(
  prepared: PreparedPolicy,
  image: string,
  { view, callCache, lookups }: Pick<EvidenceScope, 'view' | 'callCache' | 'lookups'>,
): boolean {
  const { policy } = prepared
  return callCache.everyPlatform(policy, image, (platform) =>
    hasVerifiedSigner(prepared, view, image, {
      listVerified: (of) =>
        callCache
          .learned(policy, of)
          .flatMap(({ query, settled }) =>
            isGood(settled) && (of !== image || query.platform?.name === platform) ? query : [],
          ),
      lookUp: (call) =>
        lookups === undefined || IMAGE_CALLS.has(call.name)
          ? callCache.peek(policy, { ...call, platform }, createPass())
          : lookups(policy)(call),
      verify: lookups && ((call) => lookups(policy)({ ...call, platform })),
    }),
  )
}

/** True for a call that names no policy, or comes from a stale webhook. */
export function selectsAll({ policies, stale }: EngineCall): boolean {
  return stale !== undefined || policies.length === 0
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
