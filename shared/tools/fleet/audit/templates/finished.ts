import { findController } from '../../../../admission/owner.ts'
import {
  REWRITTEN_ANNOTATION,
  readContainerImages,
} from '../../../../admission/rewritten-images.ts'
import { isForbidden, type KubeClient, type ListOptions } from '../../../../cluster/kube-client.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { getAnnotation } from '../../../../seal/annotation.ts'
import { getRepository, undoRewrites } from '../../../pod-images.ts'
import { hasTagAndDigest, readAddedDigests } from '../added-digests.ts'
import { getOwnerKey } from '../owners.ts'
import type { PodFinding, RunningImage } from '../report.ts'

// A CronJob has no running Pod between its runs, so these functions read its finished Pods to learn
// which containers other webhooks inject, and which images they replace.

const LISTS = ['containers', 'initContainers'] as const

const FINISHED_PODS_OF_JOBS: ListOptions = {
  labelSelector: 'job-name',
  fieldSelector: 'status.phase!=Pending,status.phase!=Running,status.phase!=Unknown',
}

/** What is kept of a Job's finished Pod. A cluster may have thousands. */
export interface FinishedPod {
  name: string
  /** The creation time in RFC 3339, which sorts correctly as text. */
  created: string
  /**
   * The Pod, reduced to the names and images of its containers. Digests that admission may have
   * added are removed.
   */
  object: JsonObject
}

/** A finished Pod, and the names of its containers that its Job's template does not have. */
export interface InjectedPod extends FinishedPod {
  injected: readonly string[]
  replaced: readonly ReplacedImage[]
}

/** An image of a Job's template, and the one that its Pod got in that container. */
export interface ReplacedImage {
  container: string
  written: string
  image: string
}

/** The newest finished Pod of each Job, by the key of that Job. */
export type FinishedPods = Map<string, FinishedPod>

export function recordFinishedPod(kept: FinishedPods, stored: JsonObject): void {
  const controller = findController(stored)
  if (controller?.kind !== 'Job') return
  const metadata = objectAt(stored, 'metadata')
  const key = getOwnerKey(stringAt(metadata, 'namespace') || 'default', controller)
  const created = stringAt(metadata, 'creationTimestamp')
  if (created < (kept.get(key)?.created ?? '')) return
  const { recorded, unknown } = readAddedDigests(stored)
  const added = [...recorded, ...unknown.filter(hasTagAndDigest)]
  const toSent = (container: JsonObject) => {
    const image = stringAt(container, 'image')
    const tag = added.includes(image) ? withoutDigest(image) : image
    return { name: stringAt(container, 'name'), image: tag }
  }
  const lists = LISTS.map((list) => [list, objectsAt(stored, 'spec', list).map(toSent)])
  const record = getAnnotation(stored, REWRITTEN_ANNOTATION)
  const annotations = record && { metadata: { annotations: { [REWRITTEN_ANNOTATION]: record } } }
  const object = { ...annotations, spec: Object.fromEntries(lists) }
  kept.set(key, { name: stringAt(metadata, 'name'), created, object })
}

/** Lists the finished Pods of Jobs. The main list leaves them out, since there may be thousands. */
export async function listFinished(kept: FinishedPods, client: KubeClient): Promise<void> {
  const pods = { apiVersion: 'v1', resource: 'pods', namespace: '' }
  try {
    await client.list(pods, (pod) => recordFinishedPod(kept, pod), FINISHED_PODS_OF_JOBS)
  } catch (thrown) {
    // If the login may not list these Pods, the CronJob is audited as if it had never run.
    if (!isForbidden(thrown)) throw thrown
  }
}

export function findInjected(pod: FinishedPod, template: JsonObject): InjectedPod {
  const own = listNames(template)
  const images = readContainerImages(undoRewrites(pod.object))
  const replaced = [...readContainerImages(template)].flatMap(([container, written]) => {
    const image = images.get(container) ?? written
    return getRepository(image) === getRepository(written) ? [] : { container, written, image }
  })
  return { ...pod, injected: listNames(pod.object).filter((name) => !own.includes(name)), replaced }
}

export function listNames(pod: JsonObject): string[] {
  return LISTS.flatMap((list) => objectsAt(pod, 'spec', list)).map((each) => stringAt(each, 'name'))
}

/** Adds the injected containers to a template's Pod, except those whose names are `known`. */
export function withInjected(
  next: JsonObject,
  { object, injected }: InjectedPod,
  known: readonly string[],
): JsonObject {
  const isAdded = (name: string) => injected.includes(name) && !known.includes(name)
  const spec = { ...objectAt(next, 'spec') }
  for (const list of LISTS) {
    const added = objectsAt(object, 'spec', list).filter((each) => isAdded(stringAt(each, 'name')))
    if (added.length > 0) spec[list] = [...objectsAt(spec, list), ...added]
  }
  return { ...next, spec }
}

/** Removes the injected images from a template's images, and marks the findings about them. */
export function separateInjected<Verdict extends { findings: readonly PodFinding[] }>(
  images: readonly RunningImage[],
  verdict: Verdict,
  pod: InjectedPod | undefined,
): { images: readonly RunningImage[]; verdict: Verdict } {
  if (pod === undefined) return { images, verdict }
  return {
    images: images.filter(({ image }) => !isInjectedImage(image, pod)),
    verdict: { ...verdict, findings: verdict.findings.map((each) => markInjected(each, pod)) },
  }
}

function isInjectedImage(image: string, { object, injected }: InjectedPod): boolean {
  return LISTS.flatMap((list) => objectsAt(object, 'spec', list)).some(
    (each) => each.image === image && injected.includes(stringAt(each, 'name')),
  )
}

/**
 * Adds a remark to a finding about an injected image, because the template does not have that
 * image, and the next run may get a different one.
 */
function markInjected(finding: PodFinding, pod: InjectedPod): PodFinding {
  const isAbout = finding.images.some(({ image }) => isInjectedImage(image, pod))
  if (!isAbout || finding.type === 'skip' || finding.type === 'not-covered') return finding
  const remark = `another webhook added the image to the finished Pod ${pod.name}, and the next run may get a different image`
  return { ...finding, message: `${finding.message}; ${remark}` }
}
