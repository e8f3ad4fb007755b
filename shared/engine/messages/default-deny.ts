import { isPinned } from '../../image/pin.ts'
import { MAX_LISTED_ERRORS } from '../../limits/review.ts'
import { joinShown } from '../../listing.ts'
import { countsAsSigner, isNamespacedSigner, namesSigner } from '../../policy/analysis/signers.ts'
import { denies } from '../../policy/decide.ts'
import type { SignerPlace } from '../../policy/default-deny.ts'
import { countsFor, isProvenance, SIGNER_ANNOTATION } from '../../policy/default-deny.ts'
import { shortenImages } from '../../policy/denial-message.ts'
import { getImages, mayMatchImage } from '../../policy/images.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import { type CompiledPolicy, policyKey } from '../../policy/types.ts'
import type { Exemptions } from '../exemptions.ts'
import { isOnlyOutage } from '../failures/causes.ts'
import type { Finding } from '../finding.ts'
import type { CallCache } from '../host-calls/call-cache.ts'
import { isGood } from '../host-calls/call-parts.ts'
import type { EngineRun } from '../instance.ts'
import { comparePolicies } from '../reported.ts'
import { isSignedFor } from '../required.ts'
import { createPlaceFinder, selectSigners } from '../signers.ts'
import { findNearGlob } from './near-glob.ts'

/** The request, and all findings of its call. */
export interface DenialContext extends Pick<EngineRun, 'call' | 'instance'> {
  view: RequestView
  callCache: CallCache
  /** A scan has none, and reports an outage by itself. */
  exemptions?: Exemptions
  findings: readonly Finding[]
  /** The findings of the signers' policies that were evaluated only for default deny. */
  ofSigners: readonly Finding[]
}

/**
 * Why a default-deny policy fails an image: the text before the image, the text after it, and the
 * signer's policy if its failure says it all.
 */
type Cause = readonly [before: string, after: string, failed?: string | undefined]

/** The policies that a cause is sought among. */
interface Candidates {
  signers: readonly PreparedPolicy[]
  /** A policy of the request's namespace that matches the image, and would count if it were cluster-wide. */
  ignored: CompiledPolicy | undefined
}

/** The reader of a denial can change neither a policy nor the config. */
const ASK = 'ask the platform team to'

/** Says why a default-deny policy fails its `images`, and what to do about each. */
export async function describeDefaultDeny(
  finding: Finding,
  context: DenialContext,
): Promise<Pick<Finding, 'message' | 'sameCauseAs'>> {
  const { view, call, instance } = context
  const signers = await selectSigners(view, context)
  const all = await instance.select(view.request, { ...call, policies: [] })
  // This selects only from the request's own namespace, whose authors may know its policies.
  const namespaced = (
    await instance.select(view.request, { ...call, scope: 'nivpol', policies: [] })
  ).filter(({ policy }) => isNamespacedSigner(policy))
  const getPlace = await createPlaceFinder(view, context)
  const byCause = new Map<string, { cause: Cause; images: string[] }>()
  for (const image of finding.images) {
    const matches = (each: PreparedPolicy) => mayMatchImage(each, view, image)
    const own = signers.filter(matches)
    const ignored = namespaced.find(matches)?.policy
    const cause =
      own.length > 0
        ? describeSigners(finding, image, { signers: own, ignored, getPlace }, context)
        : ((ignored ? undefined : describeProvenance(all.filter(matches))) ??
          describeStranger(finding, image, { signers: all, ignored }))
    const images = [...(byCause.get(cause.join())?.images ?? []), image]
    byCause.set(cause.join(), { cause, images })
  }
  const causes = [...byCause.values()]
  const message = causes
    .slice(0, MAX_LISTED_ERRORS)
    .map(({ cause: [before, after], images }) => `${before} ${listImages(images)}${after}`)
    .join('; ')
  const failed = causes.flatMap(({ cause: [, , policy] }) => policy ?? [])
  const onlyRepeats = failed.length === causes.length && !finding.ended
  return { message, ...(onlyRepeats && { sameCauseAs: [...new Set(failed)] }) }
}

/**
 * Says which exception admits a request that default deny denies in an outage. It has to name each
 * policy that could not decide, also a signer's policy whose denial would come from another webhook.
 * It never names a block, which needs no registry once the image has a digest.
 */
export async function adviseOnOutage(
  findings: readonly Finding[],
  { view, call, instance }: DenialContext,
): Promise<string> {
  const block = (await instance.select(view.request, { ...call, policies: [] })).find((each) => {
    const images = each.policy.isBlock && getImages(each, view)
    return images?.status === 'ok' && !images.all.every(isPinned)
  })
  const first = block
    ? `write the digest into the image, which policy ${block.policy.name} needs, and `
    : ''
  const undecided = findings
    .filter(isOnlyOutage)
    .map(({ prepared }) => prepared.policy)
    .filter(
      (policy) => policy.kind === 'ImageValidatingPolicy' && denies(policy) && !policy.isBlock,
    )
  const names = [...new Set(undecided.map(({ name }) => name))].sort()
  return `to admit it unverified meanwhile, ${first}ask for an exception with a match condition for this namespace, each such image as it is written, and ${names.join(' and ')} in its policyRefs`
}

/** The finding of a signer's policy, if the call has one. */
export function findOwn({ policy }: PreparedPolicy, context: DenialContext): Finding | undefined {
  return [...context.findings, ...context.ofSigners].find(
    ({ prepared }) => policyKey(prepared.policy) === policyKey(policy),
  )
}

/** Only provenance is named here, since annotating a scan would admit whatever is pushed. */
function describeProvenance(policies: readonly PreparedPolicy[]): Cause | undefined {
  for (const { policy } of policies) {
    const provenance = policy.attestations.find(
      (each) => 'intoto' in each && isProvenance(each.intoto),
    )
    if (provenance === undefined || policy.namespace !== undefined) continue
    return [
      `policy ${policy.name} names no signer for`,
      `, because it verifies only attestations: if ${provenance.name} says who built the image, ${ASK} add the annotation ${SIGNER_ANNOTATION}: ${provenance.name} to that policy`,
    ]
  }
  return undefined
}

function describeStranger(
  { prepared: { policy } }: Finding,
  image: string,
  { signers: all, ignored }: Candidates,
): Cause {
  const signers = all.flatMap((each) => each.standsFor?.load() ?? each.policy).filter(namesSigner)
  const near = findNearGlob(image, signers.sort(comparePolicies))
  const hint = near ? ` (the glob ${near.glob} of policy ${near.policy.name} nearly matches)` : ''
  return [
    'no policy names a signer for',
    `${hint}${describeIgnored(ignored)}: correct the name, or ${askForSigner(policy, ignored)}`,
  ]
}

function describeIgnored(ignored: CompiledPolicy | undefined): string {
  return ignored
    ? `, and policy ${policyKey(ignored)} does not count for default deny, because it is namespaced`
    : ''
}

function askForSigner(defaultDeny: CompiledPolicy, ignored: CompiledPolicy | undefined): string {
  const wanted = ignored
    ? `a cluster-wide policy for the signer with a namespaceSelector for ${NAMESPACE_NAME_LABEL}: ${ignored.namespace},`
    : 'a policy for the signer'
  return `ask for ${wanted} or an exception to policy ${defaultDeny.name}`
}

/** Says why the policies that match the image have not verified it. One that was evaluated comes first. */
function describeSigners(
  { prepared: { policy } }: Finding,
  image: string,
  { signers, ignored, getPlace }: Candidates & { getPlace(policy: CompiledPolicy): SignerPlace },
  context: DenialContext,
): Cause {
  const { call, callCache } = context
  const counted = signers.filter((each) => countsFor(policy, each.policy))
  const found = counted.flatMap((each) => findOwn(each, context) ?? [])
  for (const { prepared, status, exempt, exceptions, exempted } of found) {
    const passesByValues = status === 'pass' && !exempted?.size
    const exception = exempt || passesByValues ? exceptions?.[0] : exempted?.get(image)
    if (exception === undefined) continue
    // A wider exception would end the check of a signature that the image has.
    if (!isPinned(image) && isSignedFor(prepared, image, context)) {
      return [
        `policy ${prepared.policy.name} has verified`,
        `, but its tag was not pinned under exception ${exception}: add the digest to the image`,
      ]
    }
    if (isSignedInVain(prepared, image, context)) {
      return [
        `policy ${prepared.policy.name} has verified a signature of`,
        `, but the validation that asks for it fails for another reason: to let exception ${exception} lift only that check, ${ASK} give the signature a validation of its own`,
      ]
    }
    // That exception may cover any image, so naming default deny in it could admit every stranger.
    return [
      `exception ${exception} exempts`,
      ` from policy ${prepared.policy.name}, but not from policy ${policy.name}: ${ASK} add an exception with the image and a match condition for its namespace, and name both policies in its policyRefs`,
    ]
  }
  const failed = found.find(({ status }) => status !== 'pass')
  if (failed !== undefined) {
    const { prepared } = failed
    const { name } = prepared.policy
    const repeated = failed.status === 'fail' ? name : undefined
    return isSignedFor(prepared, image, context)
      ? [`policy ${name} fails, so its verification of`, ' does not count', repeated]
      : [`policy ${name} has not verified`, '', repeated]
  }
  const evaluated = counted.find((each) =>
    callCache.evaluated.some((other) => policyKey(other.policy) === policyKey(each.policy)),
  )
  if (evaluated !== undefined) {
    return [
      `policy ${evaluated.policy.name} does not require a signature of`,
      `: ask for an exception to policy ${policy.name}, or ${ASK} make that policy require one`,
    ]
  }
  const trial = signers.find((each) => !countsFor(policy, each.policy))
  const { name } = (trial ?? counted[0] ?? signers[0])?.policy ?? policy
  const before = `policy ${name} names a signer for`
  if (trial !== undefined)
    return [before, `, but counts only once it denies: ${ASK} add Deny to its validationActions`]
  const undecided = counted.find(
    (each) => !countsAsSigner(each.policy, getPlace(each.policy), call),
  )
  if (undecided === undefined) {
    return [
      before,
      `, but its selectors or match conditions leave this request out${describeIgnored(ignored)}: ${askForSigner(policy, ignored)}`,
    ]
  }
  return [
    `policy ${undecided.policy.name} names a signer for`,
    `, but selects namespaces by labels, which the functions cannot read: ${ASK} give the cluster an api login, or let that policy select the same namespaces by ${NAMESPACE_NAME_LABEL}`,
  ]
}

/** True if the image has each signature that the policy asks for, and none that it blocks. */
function isSignedInVain(
  { policy }: PreparedPolicy,
  image: string,
  { callCache }: DenialContext,
): boolean {
  const asked = callCache
    .learned(policy, image)
    .filter(({ query }) => query.attestation === undefined)
  return policy.moreNeverHurts && asked.length > 0 && asked.every(({ settled }) => isGood(settled))
}

function listImages(images: readonly string[]): string {
  const names = images.slice(0, MAX_LISTED_ERRORS).map(shortenImages)
  const noun = images.length > 1 ? 'images' : 'image'
  return `${noun} ${joinShown(names, images.length)}`
}
