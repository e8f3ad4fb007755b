import type { AppliedPolicy } from '../../../engine/types.ts'
import { toAdmissionError } from '../../../errors.ts'
import { isPinned } from '../../../image/pin.ts'
import { stringifyJson } from '../../../json.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { type Container, getRunningReference, type RunningPod } from './pod.ts'
import {
  isJudgedAs,
  listJudged,
  type Replay,
  selectContainers,
  toReasons,
  toRunningImage,
  toRunningImages,
} from './replay.ts'
import type { PodFinding } from './report.ts'
import type { TagLookup } from './tags.ts'

/** What judging one Pod needs. */
export interface PodRun {
  pod: RunningPod
  replay: Replay
  tags: TagLookup
}

/** One policy's result for what a Pod runs. */
export interface RunningResult {
  result: AppliedPolicy
  /** The Pod's containers, with the digests that were judged. */
  containers: readonly Container[]
  /** Why a tag could not be looked up, which might have changed the result. */
  lookupError?: string | undefined
}

/**
 * Judges again with the digests of tags that provably are what runs. A runtime may report only the
 * config, or the platform's manifest where the signature is on the index.
 */
export async function retryWithTags(
  result: AppliedPolicy,
  policy: CompiledPolicy,
  { pod, replay, tags }: PodRun,
): Promise<RunningResult> {
  const judged = selectContainers(pod.containers, listJudged(result))
  const suspects = result.status === 'pass' ? [] : selectFailing(result, pod.containers)
  const containers = [...pod.containers]
  let lookupError: string | undefined
  for (const each of judged) {
    const mayBeChild = each.digest !== undefined && suspects.includes(each)
    if (isPinned(each.image) || !(mayBeChild || each.configDigest)) continue
    try {
      const digest = await tags.findEnclosing(each, policy)
      if (digest !== undefined) containers[containers.indexOf(each)] = { ...each, digest }
    } catch (thrown) {
      const { code, message } = toAdmissionError(thrown, `resolving ${each.image}`)
      if (code !== 'REGISTRY_NOT_FOUND') lookupError ??= message
    }
  }
  const again = (await replay.run(containers.map(getRunningReference))).get(policyKey(policy))
  // The running manifest may have a good signature that could not be checked.
  const isInconclusive =
    again?.status === 'fail' &&
    result.status === 'error' &&
    result.checks.some(({ status }) => status === 'inconclusive')
  return again === undefined || isInconclusive
    ? { result, containers: pod.containers, lookupError }
    : { result: again, containers, lookupError }
}

/** The containers that the reasons name, or else all that the policy was about. */
function selectFailing(result: AppliedPolicy, containers: readonly Container[]): Container[] {
  return selectContainers(containers, listFailing(result))
}

function listFailing(result: AppliedPolicy): string[] {
  const named = result.reasons.map(({ image }) => image)
  return named.length > 0 ? [...new Set(named)] : listJudged(result)
}

/** The findings of one policy about what runs. There are none if it certainly passes. */
export function toFindings(running: RunningResult, pod: RunningPod): PodFinding[] {
  const { result, containers, lookupError } = running
  const { policy, status } = result
  const open = listUndetermined(running, pod)
  const findings = open.map(
    ({ image, why }): PodFinding => ({
      type: 'unknown',
      policy,
      message: status === 'pass' ? `${why}; the image that its tag points to now passes` : why,
      images: [{ image }],
      reasons: toReasons(result.reasons, containers).filter(
        (each) => status !== 'pass' && each.image === image,
      ),
    }),
  )
  if (status === 'pass' || status === 'skip') return findings
  const isOpen = (reference: string) =>
    open.some((each) => isJudgedAs(each, reference)) &&
    !containers.some((each) => each.digest !== undefined && isJudgedAs(each, reference))
  const reasons = result.reasons.filter(({ image }) => !isOpen(image))
  // Nothing shows that an image whose digest is known has a part in the failure.
  if (open.length > 0 && reasons.length === 0) {
    const now = `; with the image that its tag points to now: ${result.message}`
    return findings.map((each) => ({ ...each, message: each.message + now }))
  }
  const images = listFailing({ ...result, reasons }).flatMap((reference) => {
    const own = pod.containers.filter((_, at) => isJudgedAs(containers[at] ?? _, reference))
    return own.length > 0 ? own : [toRunningImage(reference)]
  })
  const isCertain = status === 'fail' && lookupError === undefined
  const caveat = `; the image may be part of a signed index, but its tag could not be read: ${lookupError}`
  return [
    {
      type: isCertain ? 'fail' : 'unknown',
      policy,
      message: status === 'fail' && !isCertain ? result.message + caveat : result.message,
      images: toRunningImages(images),
      reasons: toReasons(reasons, containers),
    },
    ...findings,
  ]
}

/** The images that the policy is about, and of which only the tag is known. */
function listUndetermined({ result, containers }: RunningResult, pod: RunningPod) {
  const judged = listJudged(result)
  const ofContainers = selectContainers(containers, judged)
    .filter(({ digest }) => digest === undefined)
    .map((each) => ({ image: each.image, why: whyUndetermined(each) }))
  const others = judged
    .filter((image) => !containers.some((each) => isJudgedAs(each, image)))
    .filter((image) => !isPinned(image) || !stringifyJson(pod.object).includes(image))
    .map((reference) => ({
      image: reference.replace(/@.*/, ''),
      why: "the image is not a container's, so the Pod's status has no digest for it",
    }))
  return [...ofContainers, ...others]
}

function whyUndetermined({ name, configDigest, unreadableId }: Container): string {
  if (configDigest !== undefined)
    return `container ${name} runs an image that the node knows only by its config ${configDigest}, which was not found under its tag`
  if (unreadableId !== undefined)
    return `container ${name} has the imageID ${JSON.stringify(unreadableId)}, which has no SHA-256 digest`
  return `container ${name} has not started, so its digest is not known`
}
