import type { Host } from '../../cel/types.ts'
import { isPinned, pinPatches } from '../../image/pin.ts'
import { isReference, withDigest } from '../../image/reference.ts'
import type { JsonValue } from '../../json.ts'
import { isDefaultDeny } from '../../policy/default-deny.ts'
import {
  getSource,
  mayCompareDigests,
  STAND_IN_DIGEST,
  withoutStandIns,
} from '../../policy/digest-reads.ts'
import { describeFailedValidation, evaluate } from '../../policy/evaluate.ts'
import type { PartialExemption } from '../../policy/exemption.ts'
import { IMAGE_CALLS } from '../../policy/host-functions.ts'
import { getImages, mayMatchImage } from '../../policy/images.ts'
import { listDigests } from '../../policy/may-pin.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { findTags } from '../../policy/tags.ts'
import { isImagePolicy } from '../../policy/types.ts'
import type { Exemptions } from '../exemptions.ts'
import { type Finding, finding as toFinding, withExceptions } from '../finding.ts'
import { withLookups } from '../host-calls/lookups.ts'
import type { Resolver } from '../host-calls/resolver.ts'
import type { DenialContext } from '../messages/default-deny.ts'
import { exemptOthers, MAX_REEVALUATED_IMAGES } from '../messages/reevaluate.ts'
import { withFailures } from '../messages/summary.ts'
import { patchView } from '../pinning.ts'
import { selectSigners } from '../signers.ts'

type Validation = PreparedPolicy['validations'][number]

export interface NameContext extends DenialContext {
  exemptions: Exemptions
  resolver: Resolver
}

/** Turns an error into a failure if the policy would fail whatever a registry had answered. */
export async function rejectByName(finding: Finding, context: NameContext): Promise<Finding> {
  const { prepared, status, isUnpinned, stage } = finding
  const { view, exemptions, callCache } = context
  const { policy } = prepared
  const found = status === 'error' && !stage && isImagePolicy(policy) && getImages(prepared, view)
  if (!found || found.status === 'error') return finding
  const exemption = exemptions.get(prepared)
  const images = found.all.filter((image) => isReference(image) && !mayBeExempt(image, exemption))
  const open = images.filter((image) =>
    isUnpinned
      ? !isPinned(image)
      : callCache.failedReads(policy, image).length > 0 ||
        callCache.learned(policy, image).some(({ settled }) => settled.status === 'inconclusive'),
  )
  if (open.length === 0) return finding
  const failure =
    (await failValidation(prepared, open, context)) ??
    (isDefaultDeny(policy) ? await failStrangers(prepared, open, context) : undefined)
  if (failure === undefined) return finding
  const { excuse, ended, endedExceptions, exempted } = finding
  return {
    ...withExceptions({ ...failure, ...(exempted && { exempted }) }, exemption),
    ...(excuse && { excuse }),
    ...(ended && { ended, endedExceptions }),
  }
}

/** True if the image is exempt, or would be with a digest that an exception names. */
function mayBeExempt(image: string, exemption: PartialExemption | undefined): boolean {
  if (exemption === undefined) return false
  const forms = listForms(image, exemption.variable.allowedImages)
  return forms.some(exemption.namesImage)
}

/** The image as it is written and, for a tag, with each digest that could matter to these globs. */
function listForms(image: string, globs: readonly string[]): string[] {
  const digests = isPinned(image) ? [] : [STAND_IN_DIGEST, ...listDigests(globs)]
  return [image, ...digests.map((digest) => withDigest(image, digest))]
}

/** The failure of the first validation that one of these images fails although no registry answers. */
async function failValidation(
  prepared: PreparedPolicy,
  images: readonly string[],
  { view, exemptions, resolver, callCache }: NameContext,
): Promise<Finding | undefined> {
  const { policy } = prepared
  const tags = findTags(prepared, view)
  const standIns = new Map(tags.map(({ image }) => [image, STAND_IN_DIGEST]))
  const pinned = patchView(view, pinPatches(tags, standIns))
  const exemption = exemptions.get(prepared)
  const run = (validation: Validation, some: readonly string[]) =>
    withLookups({ resolver, callCache }, (lookups) => {
      const trace = { asksRegistry: false, answers: [] as JsonValue[] }
      const alone = {
        ...prepared,
        validations: [validation],
        auditAnnotations: [],
        acceptsTags: true,
      }
      const kept = some.map((each) =>
        standIns.has(each) ? withDigest(each, STAND_IN_DIGEST) : each,
      )
      const host = withoutRegistry(lookups(policy), trace)
      const result = evaluate(alone, pinned, host, exemptOthers(kept, exemption))
      return { result, ...trace }
    })
  const found = getImages(prepared, view)
  const all = found.status === 'ok' ? found.all.filter((each) => !mayBeExempt(each, exemption)) : []
  for (const [index, validation] of prepared.validations.entries()) {
    const plain = { ...validation, messageProgram: undefined }
    const { result, answers } = await run(plain, all)
    if (result.status !== 'fail') continue
    const source = getSource(policy, index)
    const allowed = source.includes('exceptions')
      ? Object.values(exemption?.variable ?? {}).flat()
      : []
    if (tags.length > 0 && mayCompareDigests(source, view, [...answers, ...allowed])) continue
    // If only another image fails, the outage is still worth reporting.
    const failing: string[] = []
    for (const image of all.slice(0, MAX_REEVALUATED_IMAGES))
      if ((await run(plain, [image])).result.status === 'fail') failing.push(image)
    if (!failing.some((image) => images.includes(image))) continue
    const worded = await run(validation, all)
    const { message, hasDefaultMessage } =
      worded.result.status === 'fail' && !worded.asksRegistry ? worded.result : result
    const text = hasDefaultMessage ? describeFailedValidation(index) : withoutStandIns(message)
    const failure: Finding = {
      ...toFinding(prepared, 'fail', text),
      images: failing,
      isByName: true,
    }
    return withFailures(
      failure,
      failing.map((image) => ({ image })),
    )
  }
  return undefined
}

/** A host that fails every call to a registry, and notes what else the policy has read. */
function withoutRegistry(
  lookUp: Host,
  trace: { asksRegistry: boolean; answers: JsonValue[] },
): Host {
  return (call) => {
    if (IMAGE_CALLS.has(call.name)) {
      trace.asksRegistry = true
      return { kind: 'error', message: 'the registry is not asked' }
    }
    const answer = lookUp(call)
    if (answer.kind === 'value') trace.answers.push(answer.value)
    return answer
  }
}

/** The failure of a default-deny policy for the images that no signer's policy could match. */
async function failStrangers(
  prepared: PreparedPolicy,
  images: readonly string[],
  context: NameContext,
): Promise<Finding | undefined> {
  const signers = await selectSigners(context.view, context)
  const strangers = images.filter(
    (image) => !signers.some((each) => mayMatch(each, image, context.view)),
  )
  if (strangers.length === 0) return undefined
  return { ...toFinding(prepared, 'fail', ''), images: strangers, lacksSigner: true }
}

function mayMatch(signer: PreparedPolicy, image: string, view: RequestView): boolean {
  const texts = signer.policy.matchImageReferences.map((each) =>
    'glob' in each ? each.glob : each.expression.source,
  )
  return listForms(image, texts).some((form) => mayMatchImage(signer, view, form))
}
