import type { AppliedPolicy } from '../../../../engine/types.ts'
import { pinnedDigest } from '../../../../image/pin.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import {
  isEvaluatedAs,
  listEvaluatedImages,
  listFailing,
  toReasons,
  toRunningImage,
  toRunningImages,
} from '../replay.ts'
import type { PodFinding } from '../report.ts'
import { explainRestart } from '../restart.ts'
import type { PodRun, RunningResult } from '../same-content.ts'

/** The result for a Pod that does not exist yet, with the digests that its tags would get. */
export function withResolvedDigests(
  result: AppliedPolicy,
  { pod }: Pick<PodRun, 'pod'>,
): RunningResult {
  const evaluated = [...listEvaluatedImages(result), ...(result.exempted?.keys() ?? [])]
  const containers = pod.containers.map((each) => {
    const reference = evaluated.find((image) => isEvaluatedAs(each, image))
    return { ...each, digest: pinnedDigest(reference ?? each.image) }
  })
  return { result, containers, isInDoubt: false, notes: [] }
}

/** The findings of an image policy about a Pod that does not exist yet. */
export async function toTemplateFindings(
  result: AppliedPolicy,
  policy: CompiledPolicy,
  run: Omit<PodRun, 'replay'>,
  subject?: string,
): Promise<PodFinding[]> {
  if (result.status === 'pass' || result.status === 'skip') return []
  if (result.status !== 'fail') {
    const { containers } = run.pod
    const images = containers.map(({ image }) => image)
    // A result has no images if one of the tags could not be resolved, so all images are assumed.
    const about = listEvaluatedImages(result).length > 0 ? result : { ...result, images }
    const created = { ...withResolvedDigests(about, run), containers }
    return [await explainRestart({ result, images, subject }, created, policy, run)]
  }
  const { containers } = withResolvedDigests(result, run)
  const images = listFailing(result).map(
    (image) => containers.find((each) => isEvaluatedAs(each, image)) ?? toRunningImage(image),
  )
  return [
    {
      type: 'fail',
      policy: result.policy,
      message: result.message,
      images: toRunningImages(images),
      reasons: toReasons(result.reasons, containers),
      sameCauseAs: result.sameCauseAs,
    },
  ]
}
