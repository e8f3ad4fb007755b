import { type AdmissionError, isOutage } from '../../errors.ts'
import { isPinned } from '../../image/pin.ts'
import { MAX_LISTED_ERRORS } from '../../limits/review.ts'
import { namesSigner } from '../../policy/analysis/signers.ts'
import { shortenImages } from '../../policy/denial-message.ts'
import { TAG_CALL } from '../../policy/image-library.ts'
import { matchesImage } from '../../policy/images.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { policyKey } from '../../policy/types.ts'
import type { Exemptions } from '../exemptions.ts'
import type { Finding } from '../finding.ts'
import { type CallCache, createPass } from '../host-calls/call-cache.ts'
import type { EngineRun } from '../instance.ts'
import { countsFor } from '../required.ts'
import { hasRequiredSignature } from '../required-signature.ts'
import { findNearGlob } from './near-glob.ts'
import { withFailures } from './summary.ts'

/** The request, and all findings of its call. */
export interface DenialContext extends Pick<EngineRun, 'call' | 'instance'> {
  view: RequestView
  callCache: CallCache
  /** A scan has none, and reports an outage by itself. */
  exemptions?: Exemptions
  findings: readonly Finding[]
}

/** Why a default-deny policy fails an image: the text before the image, and the text after it. */
type Cause = readonly [before: string, after: string]

/**
 * Words the failure of a default-deny policy, with what to do about each image. If the signers'
 * policies or its own exceptions could not decide about any of the images, the failure becomes an error.
 */
export async function explainDefaultDeny(
  finding: Finding,
  context: DenialContext,
): Promise<Finding> {
  const signers = await selectSigners(context)
  const explained = finding.images.map((image) => {
    const own = signers.filter((each) => isAbout(each, image, context.view))
    const undecided =
      own.map((each) => inheritError(finding, each, image, context)).find(Boolean) ??
      findTagOutage(finding, image, context)
    return { image, own, undecided }
  })
  const rejected = explained.filter(({ undecided }) => undecided === undefined)
  const [first] = rejected
  if (first === undefined) return explained[0]?.undecided ?? finding
  const byCause = new Map<string, { cause: Cause; images: string[] }>()
  for (const { image, own } of rejected) {
    const cause =
      own.length === 0
        ? describeStranger(finding, image, signers)
        : describeSigners(finding, image, own, context)
    const images = [...(byCause.get(cause.join())?.images ?? []), image]
    byCause.set(cause.join(), { cause, images })
  }
  const message = [...byCause.values()]
    .slice(0, MAX_LISTED_ERRORS)
    .map(({ cause: [before, after], images }) => `${before} ${listImages(images)}${after}`)
    .join('; ')
  return { ...finding, message, image: first.image, images: rejected.map(({ image }) => image) }
}

/** The cluster's signers' policies whose rules match the request, in any webhook. */
export async function selectSigners({ view, call, instance }: DenialContext) {
  const all = await instance.select(view.request, { ...call, policies: [] })
  return all.filter(({ policy }) => namesSigner(policy))
}

/** True unless the policy certainly does not match the image. */
export function isAbout(signer: PreparedPolicy, image: string, view: RequestView): boolean {
  const match = matchesImage(signer, view, image)
  return match.status === 'error' || match.matched
}

function findOwn({ policy }: PreparedPolicy, { findings }: DenialContext): Finding | undefined {
  return findings.find(({ prepared }) => policyKey(prepared.policy) === policyKey(policy))
}

/** The finding with the error that kept this signer's policy from deciding about the image, if any did. */
function inheritError(
  finding: Finding,
  signer: PreparedPolicy,
  image: string,
  context: DenialContext,
): Finding | undefined {
  if (!countsFor(finding.prepared.policy, signer.policy, context.call)) return undefined
  const own = findOwn(signer, context)
  if (own?.status === 'error' && !own.exempted?.has(image)) {
    const { message, summary, causes = [], failures, failureCauses } = own
    return { ...finding, status: 'error', message, summary, causes, failures, failureCauses }
  }
  // An exception has kept the policy from having a finding about the image.
  const errors = context.callCache
    .learned(signer.policy, image)
    .flatMap(({ settled }) => (settled.status === 'inconclusive' ? [settled.error] : []))
  return toError(finding, image, errors)
}

/** The finding with the outage that left open whether an exception's tag points to the image's digest, if any did. */
function findTagOutage(
  finding: Finding,
  image: string,
  { exemptions, callCache }: DenialContext,
): Finding | undefined {
  const { prepared } = finding
  if (!exemptions?.get(prepared)?.namesImage(image)) return undefined
  const call = { name: TAG_CALL, args: [image] }
  const answer = callCache.peek(prepared.policy, call, createPass('low'))
  const errors = answer.kind === 'error' ? (answer.causes ?? []) : []
  return toError(finding, image, errors.filter(isOutage))
}

function toError(finding: Finding, image: string, errors: AdmissionError[]): Finding | undefined {
  const [error] = errors
  if (error === undefined) return undefined
  const message = `could not verify image ${image}: ${error.message}`
  return withFailures({ ...finding, status: 'error', message, causes: errors }, [{ image, error }])
}

function describeStranger(
  { prepared: { policy } }: Finding,
  image: string,
  signers: readonly PreparedPolicy[],
): Cause {
  const near = findNearGlob(
    image,
    signers.map((each) => each.policy),
  )
  const hint = near ? ` (the glob ${near.glob} of policy ${near.policy.name} nearly matches)` : ''
  return [
    'no policy names a signer for',
    `${hint}: correct the name, or ask for a policy for the signer or an exception to policy ${policy.name}`,
  ]
}

/** Says why the policies that match the image have not verified it. One that was evaluated comes first. */
function describeSigners(
  { prepared: { policy } }: Finding,
  image: string,
  signers: readonly PreparedPolicy[],
  context: DenialContext,
): Cause {
  const { call, callCache } = context
  const counted = signers.filter((each) => countsFor(policy, each.policy, call))
  const found = counted.flatMap((each) => findOwn(each, context) ?? [])
  for (const { prepared, status, exempt, exceptions, exempted } of found) {
    const passesByValues = status === 'pass' && !exempted?.size
    const exception = exempt || passesByValues ? exceptions?.[0] : exempted?.get(image)
    if (exception === undefined) continue
    // A wider exception would end the check of a signature that the image has.
    if (!isPinned(image) && hasRequiredSignature(prepared, image, context.view, callCache)) {
      return [
        `policy ${prepared.policy.name} has verified`,
        `, but exception ${exception} keeps its tag from being pinned: add the digest to the image, or remove the exception`,
      ]
    }
    return [
      `exception ${exception} exempts`,
      ` from policy ${prepared.policy.name}, but not from policy ${policy.name}: name both policies in its policyRefs`,
    ]
  }
  const failed = found.find(({ status }) => status !== 'pass')
  if (failed !== undefined) {
    const { name } = failed.prepared.policy
    return [`policy ${name} has not verified`, '']
  }
  const evaluated = counted.find((each) =>
    callCache.evaluated.some((other) => policyKey(other.policy) === policyKey(each.policy)),
  )
  if (evaluated !== undefined) {
    return [
      `policy ${evaluated.policy.name} does not require a signature of`,
      `: change that policy, or ask for an exception to policy ${policy.name}`,
    ]
  }
  const trial = signers.find((each) => !countsFor(policy, each.policy, {}))
  const { name } = (trial ?? counted[0] ?? signers[0])?.policy ?? policy
  const before = `policy ${name} names a signer for`
  if (trial !== undefined)
    return [before, ', but counts only once it denies: add Deny to its validationActions']
  const isInCall = call.stale || call.policies.length === 0 || call.policies.includes(name)
  return isInCall && counted.length > 0
    ? [before, ', but its selectors or match conditions leave this request out']
    : [
        before,
        `, but shares no webhook with policy ${policy.name}: run countersign lint to see why`,
      ]
}

function listImages(images: readonly string[]): string {
  const names = images.slice(0, MAX_LISTED_ERRORS).map(shortenImages)
  const more = images.length - names.length
  const noun = images.length > 1 ? 'images' : 'image'
  return `${noun} ${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}
