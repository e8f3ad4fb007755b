import { adviseOnRefusal } from '../../../engine/messages/summary.ts'
import type { AppliedPolicy } from '../../../engine/types.ts'
import { toAdmissionError } from '../../../errors.ts'
import { isPinned, pinnedDigest, withoutDigest } from '../../../image/pin.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { Container, RunningPod } from './pod.ts'
import {
  isEvaluatedAs,
  listEvaluatedImages,
  selectContainers,
  toReasons,
  toRunningImages,
} from './replay.ts'
import type { PodFinding } from './report.ts'
import type { PodRun, RunningResult } from './same-content.ts'

/** What is known of the Pod that would replace a running one. */
export interface Replacement {
  /** The running `IMAGE:TAG@DIGEST` references that the new Pod would have as `IMAGE:TAG`. */
  followedTags: readonly string[]
  /** An operator creates the Pod, from a custom resource that the audit cannot read. */
  hasCustomController?: boolean
  /** The images whose digests admission has added, also in a Pod that nothing replaces. */
  addedDigests?: readonly string[]
  /** Those of `addedDigests` that neither a template nor the Pod's record confirms. */
  assumedDigests?: readonly string[]
  /** The Pod's template has yet to be pinned, and its digests will then count as written. */
  hasPinnedTemplate?: boolean
}

/** The images that a replacement of the Pod would be created with. */
export function listRestartImages(pod: RunningPod, { followedTags }: Replacement): string[] {
  return pod.containers.map(({ image }) =>
    followedTags.includes(image) ? withoutDigest(image) : image,
  )
}

/**
 * True if the finding assumes that an operator asks only for the tag, because the Pod does not record
 * who has written the digest.
 */
function assumesOperatorTag(
  { images }: PodFinding,
  { assumedDigests = [], hasCustomController }: Replacement,
) {
  return hasCustomController && images.some(({ image }) => assumedDigests.includes(image))
}

/** Adds a remark to a finding that assumes that the operator asks for the tag. */
export function noteOperatorAssumption(finding: PodFinding, replacement: Replacement): PodFinding {
  if (!assumesOperatorTag(finding, replacement)) return finding
  const remark = 'ignore this finding if the operator asks for the digest and not only for the tag'
  return { ...finding, message: `${finding.message}; ${remark}` }
}

/**
 * If the running digest was deleted from the registry, adds that a new Pod would pass by its tag.
 */
export function noteNewPodPasses(
  findings: readonly PodFinding[],
  { result: { causes = [] } }: RunningResult,
  replacement: Replacement,
): PodFinding[] {
  const isDeleted = causes.length > 0 && causes.every(({ reason }) => reason === 'digest-not-found')
  return findings.map((each) => {
    if (!isDeleted || each.type !== 'unknown' || assumesOperatorTag(each, replacement)) return each
    const message = `${each.message}; the image that the tag points to now passes, so replace the Pod`
    return each.passesByTag ? each : { ...each, message, passesByTag: true }
  })
}

/** Explains why a policy that passes the running Pod would not pass the Pod's replacement. */
export async function explainRestart(
  restart: { result: AppliedPolicy; images: readonly string[]; subject?: string | undefined },
  running: RunningResult | undefined,
  policy: CompiledPolicy,
  { pod, tags }: Omit<PodRun, 'replay'>,
): Promise<PodFinding> {
  const { result, subject = 'a new Pod' } = restart
  const containers = running?.containers ?? pod.containers
  const evaluated = running ? selectContainers(containers, listEvaluatedImages(running.result)) : []
  const failing = result.reasons.map(({ image }) => withoutDigest(image))
  const tagged: Container[] = []
  const gone: Change[] = []
  const moved: Change[] = []
  for (const [at, container] of containers.entries()) {
    const tag = restart.images[at]
    const own = pod.containers[at] ?? container
    if (tag === undefined || isPinned(tag) || !evaluated.includes(container)) continue
    tagged.push(own)
    try {
      // The digest that the engine evaluated is preferred to a new lookup, because the engine may
      // have used the origin's digest in place of a mirror's.
      const pinned = listEvaluatedImages(result).find((image) =>
        isEvaluatedAs({ image: tag }, image),
      )
      const digest = pinnedDigest(pinned ?? tag) ?? (await tags.resolve(tag, policy, 'write'))
      if (digest !== container.digest && (failing.length === 0 || failing.includes(tag)))
        moved.push({ container: own, text: `tag ${tag} has moved to ${digest}` })
    } catch (thrown) {
      // Any other error is already in the result's message.
      if (toAdmissionError(thrown, `resolving ${tag}`).code === 'REGISTRY_NOT_FOUND')
        gone.push({ container: own, text: `tag ${tag} is gone from the registry` })
    }
  }
  const report = (type: PodFinding['type'], message: string, about: readonly Container[]) => ({
    type,
    policy: result.policy,
    message,
    images: toRunningImages(about),
    reasons: toReasons(
      result.reasons,
      about.map(({ image }) => ({ image })),
    ),
    sameCauseAs: result.sameCauseAs,
  })
  if (gone.length > 0)
    return { ...report('cannot-restart', joinTexts(gone), gone.map(toContainer)), reasons: [] }
  if (result.status !== 'fail')
    return report(
      'unknown',
      [
        `could not tell whether ${subject} would pass: ${result.message}`,
        ...adviseOnRefusal(result.causes),
      ].join('; '),
      [...tagged, ...selectUnverified(result, pod.containers)],
    )
  return moved.length > 0
    ? report('cannot-restart', `${joinTexts(moved)}: ${result.message}`, moved.map(toContainer))
    : report('cannot-restart', `a new Pod would fail: ${result.message}`, tagged)
}

/** The containers with a digest in their spec that could not be verified. */
function selectUnverified(
  { checks }: AppliedPolicy,
  containers: readonly Container[],
): Container[] {
  const open = checks.filter(({ status }) => status === 'inconclusive').map(({ image }) => image)
  return containers.filter(({ image }) => isPinned(image) && open.includes(image))
}

/** What happened to a container's tag. */
interface Change {
  container: Container
  text: string
}

function joinTexts(changes: readonly Change[]): string {
  return [...new Set(changes.map(({ text }) => text))].join('; ')
}

function toContainer({ container }: Change): Container {
  return container
}
