import { adviseOnRefusal } from '../../../engine/messages/summary.ts'
import { isPinned, withoutDigest } from '../../../image/pin.ts'
import { stringifyJson } from '../../../json.ts'
import type { Container, RunningPod } from './pod.ts'
import {
  isEvaluatedAs,
  listEvaluatedImages,
  listFailing,
  selectContainers,
  toReasons,
  toRunningImage,
  toRunningImages,
} from './replay.ts'
import type { PodFinding } from './report.ts'
import type { RunningResult } from './same-content.ts'

/** The findings of one policy about a running Pod. There are none if it certainly passes. */
export function toFindings(running: RunningResult, pod: RunningPod): PodFinding[] {
  const { result, containers, isInDoubt } = running
  const notes = new Set(running.notes.map(({ note }) => note))
  const { policy, status, sameCauseAs } = result
  const open = listUndetermined(running, pod)
  const findings = open.map(
    ({ image, why }): PodFinding => ({
      type: 'unknown',
      policy,
      message: status === 'pass' ? `${why}; the image that its tag points to now passes` : why,
      ...(status === 'pass' && { passesByTag: true }),
      images: [{ image }],
      reasons: toReasons(result.reasons, containers).filter(
        (each) => status !== 'pass' && each.image === image,
      ),
    }),
  )
  if (status === 'pass' || status === 'skip') return findings
  const isOpen = (reference: string) =>
    open.some((each) => isEvaluatedAs(each, reference)) &&
    !containers.some((each) => each.digest !== undefined && isEvaluatedAs(each, reference))
  const reasons = result.reasons.filter(({ image }) => !isOpen(image))
  // The failure names only images whose running digest is unknown, so the result is unknown too.
  if (open.length > 0 && reasons.length === 0) {
    const now = `; the result for the image that its tag points to now is: ${result.message}`
    return findings.map((each) => ({ ...each, message: each.message + now, sameCauseAs }))
  }
  const images = listFailing({ ...result, reasons }).flatMap((reference) => {
    const own = selectContainers(containers, [reference])
    return own.length > 0 ? own : [toRunningImage(reference)]
  })
  return [
    {
      type: status === 'fail' && !isInDoubt ? 'fail' : 'unknown',
      policy,
      message: [result.message, ...adviseOnRefusal(result.causes), ...notes].join('; '),
      images: toRunningImages(images),
      reasons: toReasons(reasons, containers),
      sameCauseAs,
    },
    ...findings,
  ]
}

/** Lists the evaluated images whose running digest is unknown. */
function listUndetermined({ result, containers }: RunningResult, pod: RunningPod) {
  const evaluated = listEvaluatedImages(result)
  const ofContainers = selectContainers(containers, evaluated)
    .filter(({ digest }) => digest === undefined)
    .map((each) => ({ image: each.image, why: whyUndetermined(each) }))
  const others = evaluated
    .filter((image) => !containers.some((each) => isEvaluatedAs(each, image)))
    .filter((image) => !isPinned(image) || !stringifyJson(pod.object).includes(image))
    .map((reference) => ({
      image: withoutDigest(reference),
      why: "no container uses the image, so the Pod's status has no digest for it",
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
