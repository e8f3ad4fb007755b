import { type CheckResult, listCheckResults } from '#shared/admission/dry-run/checks.ts'
import { readContainerImages } from '#shared/admission/rewritten-images.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { type AskedPod, createCheckPod } from '#shared/tools/fleet/inspect/check/question.ts'
import { type Version, VersionDown } from '../rollout.ts'

/** How many Pods a version checks at once. Checks use up concurrency that real reviews need. */
export const PODS_AT_ONCE = 8

export interface PodReply {
  /** The results that deny the Pod. */
  denying: CheckResult[]
  /** Why the version has evaluated nothing. */
  failure?: string
}

/** Has a version evaluate one Pod. Throws if this machine cannot ask. */
export async function askAboutPod(
  version: Pick<Version, 'send'>,
  cluster: ClusterConfig,
  { namespace, object, addedDigests }: Pick<AskedPod, 'namespace' | 'object' | 'addedDigests'>,
): Promise<PodReply> {
  const own = objectAt(object, 'metadata', 'annotations')
  const { [SEAL_ANNOTATION]: _, [OUTCOMES_ANNOTATION]: __, ...annotations } = own
  const pod = Object.keys(own).length > 0 ? withMetadata(object, { annotations }) : object
  const images = [...readContainerImages(object).values()]
  const asked = { name: '', workload: '', namespace, object: pod, images, addedDigests }
  try {
    const reply = await version.send(cluster, createCheckPod(asked, namespace.name))
    const results = listCheckResults(reply.warnings, () => true)
    if (results.some(({ state }) => state === 'limited'))
      return { denying: [], failure: 'the functions were too busy' }
    if (results.length === 0)
      return { denying: [], failure: reply.message || 'the functions did not evaluate any policy' }
    return { denying: listDenying(results) }
  } catch (thrown) {
    if (thrown instanceof VersionDown) return { denying: [], failure: thrown.message }
    throw thrown
  }
}

/**
 * Returns the results that deny the Pod. A timeout in validate is ignored if mutate evaluated the
 * same policy: validate has less time, but in a real review it reads mutate's seal instead.
 */
export function listDenying(results: readonly CheckResult[]): CheckResult[] {
  const isLate = ({ phase, code, name }: CheckResult) =>
    phase === 'validate' &&
    code === 'DEADLINE_EXCEEDED' &&
    results.some((each) => each.phase === 'mutate' && each.type === 'policy' && each.name === name)
  return results.filter((each) => each.effect === 'deny' && !isLate(each))
}

/** Asks once more after an error, because one failed call says nothing about a version. */
export async function askWithRetry(
  ask: () => Promise<PodReply>,
  beforeRepeat?: (results: readonly CheckResult[]) => Promise<void>,
): Promise<PodReply> {
  const first = await ask()
  if (first.failure === undefined && !first.denying.some(({ code }) => code)) return first
  await beforeRepeat?.(first.denying)
  return ask()
}
