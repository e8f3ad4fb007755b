import { type AdmissionError, isOutage } from '../../errors.ts'
import { denies } from '../../policy/decide.ts'
import { countsFor, isDefaultDeny } from '../../policy/default-deny.ts'
import { TAG_CALL } from '../../policy/host-functions.ts'
import { mayMatchImage } from '../../policy/images.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { isImagePolicy } from '../../policy/types.ts'
import type { Finding } from '../finding.ts'
import { createPass } from '../host-calls/call-cache.ts'
import { listBlamedImages } from '../messages/containers.ts'
import {
  adviseOnOutage,
  type DenialContext,
  describeDefaultDeny,
  findOwn,
} from '../messages/default-deny.ts'
import { withFailures } from '../messages/summary.ts'
import { selectSigners } from '../signers.ts'
import { type NameContext, rejectByName } from './by-name.ts'
import { isOnlyOutage } from './causes.ts'
import { pointToPlatforms } from './platforms.ts'

// A failure and an error both deny. But a failure is answered with 403, and an error that may pass
// with 503, which makes controllers try again and pages somebody. No finding becomes a pass here.

/**
 * The last step for a call's findings. An error becomes a failure if the policy would fail whatever
 * a registry had answered, so that a mistyped name is neither tried again nor taken for an outage.
 * The failure of a default-deny policy becomes an error if its signers could not decide.
 * Unless `isShown` is false, a registry may be asked for the sake of a better denial.
 */
export async function classifyFailures(
  context: NameContext,
  { isShown = true } = {},
): Promise<Finding[]> {
  const rejectAll = (some: readonly Finding[]) =>
    Promise.all(some.map((each) => rejectByName(each, context)))
  const rejected = [...(await rejectAll(context.findings)), ...(await rejectAll(context.ofSigners))]
  const all = isShown ? await pointToPlatforms(rejected, context.resolver) : rejected
  const count = context.findings.length
  const [findings, ofSigners] = [all.slice(0, count), all.slice(count)]
  const classified = await Promise.all(
    findings.map(async (each) => {
      if (!each.lacksSigner) return each
      const missing = await classifyMissingSigner(each, { ...context, findings, ofSigners })
      return withBrief(missing, findings)
    }),
  )
  if (!classified.some(({ status }) => status === 'error')) return classified
  const advised = classified.map(async (each): Promise<Finding> => {
    if (failsByName(each)) return { ...each, isByName: true }
    if (!isDefaultDeny(each.prepared.policy) || !isOnlyOutage(each)) return each
    return { ...each, outageAdvice: await adviseOnOutage([...classified, ...ofSigners], context) }
  })
  return Promise.all(advised)
}

/** Shortens a failure of default deny if the same denial, or the same warnings, give its cause. */
function withBrief(finding: Finding, findings: readonly Finding[]): Finding {
  const isDenied = ({ prepared, excuse }: Finding) => denies(prepared.policy) && !excuse
  const isTold = (name: string) =>
    findings.some(
      (each) =>
        each.prepared.policy.kind === 'ImageValidatingPolicy' &&
        each.prepared.policy.name === name &&
        isDenied(each) === isDenied(finding),
    )
  const { status, sameCauseAs } = finding
  if (status !== 'fail' || !sameCauseAs?.every(isTold)) return finding
  return { ...finding, brief: `same cause as policy ${sameCauseAs.join(' and ')}` }
}

function failsByName({ prepared, status, learned = [], isUnpinned, isMissing }: Finding): boolean {
  const asksNothing = learned.length === 0 && !isUnpinned && !isMissing
  return status === 'fail' && asksNothing && isImagePolicy(prepared.policy)
}

/**
 * Keeps the images that a default-deny policy certainly fails. If the signers' policies or its own
 * exceptions could not decide about any of them, the failure becomes an error.
 */
export async function classifyMissingSigner(
  finding: Finding,
  context: DenialContext,
): Promise<Finding> {
  const signers = await selectSigners(context.view, context)
  const errors = finding.images.map(
    (image) =>
      signers
        .filter((each) => mayMatchImage(each, context.view, image))
        .map((each) => inheritError(finding, each, image, context))
        .find(Boolean) ?? findTagOutage(finding, image, context),
  )
  const certain = finding.images.filter((_, at) => errors[at] === undefined)
  const images = preferBlamed(certain, context)
  const [image] = images
  if (image === undefined) return errors[0] ?? finding
  const failed = { ...finding, image, images }
  // The API server shows the denial of only one webhook, which may not be the signer's.
  const failing = context.ofSigners.filter(
    (each) => each.status === 'fail' && each.images.some((one) => images.includes(one)),
  )
  const reasons = [...new Set(failing.map(({ summary, message }) => summary ?? message))]
  const ended = [...new Set([finding, ...failing].flatMap((each) => each.ended ?? []))]
  return {
    ...failed,
    ...(await describeDefaultDeny(failed, context)),
    ...(ended.length > 0 && { ended }),
    ...(reasons.length > 0 && { summary: reasons.join('; ') }),
  }
}

/** Leaves out the images that lack evidence only because another image fails their signer's policy. */
function preferBlamed(images: readonly string[], context: DenialContext): readonly string[] {
  const failing = [...context.findings, ...context.ofSigners].filter(
    ({ status, lacksSigner }) => status === 'fail' && !lacksSigner,
  )
  const isBystander = (image: string) =>
    failing.some(({ images }) => images.includes(image)) &&
    !failing.some(({ failures }) => failures?.some((each) => each.image === image) ?? true)
  const blamed = images.filter((image) => !isBystander(image))
  return blamed.length > 0 ? blamed : images
}

/** The finding with the error that kept this signer's policy from deciding about the image, if any did. */
function inheritError(
  finding: Finding,
  signer: PreparedPolicy,
  image: string,
  context: DenialContext,
): Finding | undefined {
  if (!countsFor(finding.prepared.policy, signer.policy)) return undefined
  const own = findOwn(signer, context)
  if (own?.status === 'error' && !own.exempted?.has(image)) {
    const { message, summary, causes = [], failures, failureCauses } = own
    return {
      ...finding,
      status: 'error',
      message,
      summary,
      causes,
      failures,
      failureCauses,
      messageImages: listBlamedImages(own),
      ...(!finding.ended && { sameCauseAs: [signer.policy.name] }),
    }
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
  const answer = callCache.peek(prepared.policy, call, createPass())
  const errors = answer.kind === 'error' ? (answer.causes ?? []) : []
  return toError(finding, image, errors.filter(isOutage))
}

function toError(finding: Finding, image: string, errors: AdmissionError[]): Finding | undefined {
  const [error] = errors
  if (error === undefined) return undefined
  const message = `could not verify image ${image}: ${error.message}`
  return withFailures({ ...finding, status: 'error', message, causes: errors }, [{ image, error }])
}
