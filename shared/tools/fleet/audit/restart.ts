import { adviseOnRefusal } from '../../../engine/messages/summary.ts'
import type { AppliedPolicy } from '../../../engine/types.ts'
import { toAdmissionError } from '../../../errors.ts'
import { isPinned, pinnedDigest } from '../../../image/pin.ts'
import { isReference, parseReference } from '../../../image/reference.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { Container, RunningPod } from './pod.ts'
import { isJudgedAs, listJudged, selectContainers, toReasons, toRunningImages } from './replay.ts'
import type { PodFinding } from './report.ts'
import type { PodRun, RunningResult } from './same-content.ts'

/**
 * The images that a replacement of the Pod would be created with. `keepsTags` says that its
 * template has tags where the Pod has `TAG@DIGEST`, as under `pin: pods`.
 */
export function listRestartImages(pod: RunningPod, keepsTags: boolean): string[] {
  return pod.containers.map(({ image }) => {
    const hasTag = keepsTags && isReference(image) && parseReference(image).tag !== undefined
    return hasTag ? image.replace(/@.*/, '') : image
  })
}

/** Explains why a policy that passes what runs does not pass the Pod's replacement. */
export async function explainRestart(
  restart: { result: AppliedPolicy; images: readonly string[] },
  running: RunningResult | undefined,
  policy: CompiledPolicy,
  { pod, tags }: PodRun,
): Promise<PodFinding> {
  const { result } = restart
  const containers = running?.containers ?? pod.containers
  const judged = running ? selectContainers(containers, listJudged(running.result)) : []
  const failing = result.reasons.map(({ image }) => image.replace(/@.*/, ''))
  const tagged: Container[] = []
  const gone: Change[] = []
  const moved: Change[] = []
  for (const [at, container] of containers.entries()) {
    const tag = restart.images[at]
    const own = pod.containers[at] ?? container
    if (tag === undefined || isPinned(tag) || !judged.includes(container)) continue
    tagged.push(own)
    try {
      // The engine may have passed over a mirror's digest for the origin's.
      const pinned = listJudged(result).find((image) => isJudgedAs({ image: tag }, image))
      const digest = pinnedDigest(pinned ?? tag) ?? (await tags.resolve(tag, policy, 'write'))
      if (digest !== container.digest && (failing.length === 0 || failing.includes(tag)))
        moved.push({ container: own, text: `tag ${tag} has moved to ${digest}` })
    } catch (thrown) {
      // The result has any other error in its message.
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
  })
  if (gone.length > 0)
    return { ...report('cannot-restart', joinTexts(gone), gone.map(toContainer)), reasons: [] }
  if (result.status !== 'fail')
    return report(
      'unknown',
      [
        `could not tell whether a new Pod would pass: ${result.message}`,
        ...adviseOnRefusal(result.causes),
      ].join('; '),
      tagged,
    )
  return moved.length > 0
    ? report('cannot-restart', `${joinTexts(moved)}: ${result.message}`, moved.map(toContainer))
    : report('cannot-restart', `a new Pod would fail: ${result.message}`, tagged)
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
