import type { AppliedPolicy } from '../../../engine/types.ts'
import { isPinned } from '../../../image/pin.ts'
import { denies } from '../../../policy/decide.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { type Container, getRunningReference } from './pod.ts'
import type { AuditPlan } from './policies.ts'
import { isEvaluatedAs } from './replay.ts'
import type { AuditWarning } from './report.ts'
import { listRestartImages, type Replacement } from './restart.ts'
import type { PodRun, RebuiltTag, RunningResult } from './same-content.ts'

// An exception for a tag covers a digest only while the tag points to it, and vendors rebuild their
// tags every few weeks. A Pod that still runs the earlier build has broken no rule.

/**
 * Counts an earlier build of an exempt tag as exempt, if the Pod's replacement would be admitted.
 * The other containers are still evaluated by what they run.
 */
export async function exemptRebuiltTags(
  running: RunningResult,
  policy: CompiledPolicy,
  run: PodRun,
  { plan, replacement }: { plan: AuditPlan; replacement: Replacement },
): Promise<RunningResult> {
  if (isPassing(running.result) || policy.exceptions.length === 0) return running
  const { pod, replay, tags } = run
  // If the Pod's creator may have asked for the digest, that would now be denied.
  const { addedDigests = [], assumedDigests = [] } = replacement
  const followedTags = addedDigests.filter((image) => !assumedDigests.includes(image))
  const images = listRestartImages(pod, { followedTags })
  const next = await replay.run(images)
  const isDenied = ([key, result]: [string, AppliedPolicy]) => {
    const planned = plan.policies.get(key)
    return !isPassing(result) && planned !== undefined && denies(planned.policy)
  }
  if ([...next].some(isDenied)) return running

  const key = policyKey(policy)
  const rebuilt: RebuiltTag[] = []
  const exempted = new Map<string, string>()
  const references = running.containers.map(getRunningReference)
  for (const [at, container] of running.containers.entries()) {
    const tag = images[at]
    if (tag === undefined || isPinned(tag) || container.digest === undefined) continue
    const exception = findException(next.get(key), { image: tag })
    if (exception === undefined || findException(running.result, container)) continue
    // A tag that is gone or cannot be read leaves the finding as it is.
    const tagDigest = await tags.resolve(tag, policy, 'write').catch(() => undefined)
    if (tagDigest === undefined || tagDigest === container.digest) continue
    rebuilt.push({ container, tag, tagDigest })
    exempted.set(getRunningReference(container), exception)
    references[at] = tag
  }
  const again = rebuilt.length > 0 ? await replay.getResult(key, references) : undefined
  if (again === undefined || !(isPassing(again) || again.status === 'fail')) return running
  const result = { ...again, exempted: new Map([...(again.exempted ?? []), ...exempted]) }
  const notes = running.notes.filter(({ image }) => rebuilt.every(({ tag }) => tag !== image))
  const isInDoubt = running.isInDoubt && notes.some(({ status }) => status === 'unknown')
  return { ...running, result, isInDoubt, notes, rebuilt }
}

function isPassing({ status }: AppliedPolicy): boolean {
  return status === 'pass' || status === 'skip'
}

function findException(
  result: AppliedPolicy | undefined,
  container: Pick<Container, 'image' | 'digest'>,
): string | undefined {
  return [...(result?.exempted ?? [])].find(([image]) => isEvaluatedAs(container, image))?.[1]
}

export function warnOfRebuiltTags({ rebuilt = [] }: RunningResult): AuditWarning[] {
  return rebuilt.map(({ container: { image, digest }, tag, tagDigest }) => ({
    type: 'rebuilt-tag',
    message: `it runs ${digest}, and its exempt tag ${tag} now points to ${tagDigest}`,
    images: [{ image, digest }],
    fix: 'check that the workload has no cannot-restart finding, and replace its Pods, so that they run the current build',
    tagDigest,
  }))
}
