import { isPinned } from '../../../image/pin.ts'
import { objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import {
  getImage,
  getRepository,
  hasPlaced,
  listImageItems,
  listPlacedImages,
  mapPlaced,
  type PlacedImage,
  toPlaced,
} from '../../pod-images.ts'
import { listMaybeAdded } from '../audit/added-digests.ts'
import type { Origin } from '../native/next-pod.ts'

/** A Pod that a controller may create. */
export interface ExpectedPod {
  object: JsonObject
  /** The kind of that controller. */
  sender: string
  /**
   * The images that are known only from running Pods, and may have been plain tags before pinning.
   */
  maybeTags: readonly PlacedImage[]
  /** The images that another webhook or an operator writes. */
  foreign: readonly PlacedImage[]
  /** The names of the containers and volumes that another webhook adds to a template's Pod. */
  injected?: readonly string[]
  /**
   * A running Pod of the same template. It has all changes by other webhooks, not only to images.
   */
  sample?: JsonObject | undefined
  /**
   * The same Pod after the MutatingPolicies have run. Set only if `object` is the unmutated Pod,
   * which is created when an outage skips those policies.
   */
  mutated?: JsonObject | undefined
  /** What the controller sends, before any admission. Absent if no template is known. */
  origin?: Origin
  /**
   * The key under which the digest map has its tags, one of `listOwnerKeys(object)`. Absent if its
   * controller does not exist yet, and for a template's Pod in a cluster without a map.
   */
  ownerKey?: string | undefined
  /** The MutatingPolicies could not be run to their end, so it may get other images. */
  isInDoubt?: boolean
  /** No running or finished Pod shows what other webhooks add to it. */
  isUnseen?: boolean
}

/**
 * Describes a Pod that a controller may create. A digest in a `foreign` image may have been added
 * by admission, unless the record of a running Pod shows that it was sent with it.
 */
export function expectPod(
  object: JsonObject,
  sender: string,
  foreign: readonly PlacedImage[],
  running: readonly JsonObject[],
): ExpectedPod {
  const asWritten = running.flatMap((pod) => {
    const added = listMaybeAdded(pod)
    return listPlacedImages(pod).filter(({ image }) => !added.includes(image))
  })
  const maybeTags = foreign.filter((each) => isPinned(each.image) && !hasPlaced(asWritten, each))
  return { object, sender, foreign, maybeTags }
}

interface Workload {
  namespace: string
  running: readonly JsonObject[]
  next: readonly ExpectedPod[]
}

/** An injected container of a running Pod. */
interface Sidecar {
  key: string
  image: string
  pod: JsonObject
}

/**
 * Updates the sidecar images of each expected Pod to those of the newest Pod in its namespace.
 * After an injector is upgraded, a workload's own Pods still run the old sidecar.
 */
export function withNewestSidecars<Each extends Workload>(workloads: readonly Each[]): Each[] {
  const getTime = ({ pod }: Sidecar) => stringAt(pod, 'metadata', 'creationTimestamp')
  const newestFirst = workloads
    .flatMap(listSidecars)
    .sort((a, b) => compareTexts(getTime(b), getTime(a)))
  const byKey = grouped(newestFirst, ({ key }) => key)
  return workloads.map((workload) => {
    const next = workload.next.map((pod) => {
      const seen = listImageItems(pod.object)
        .filter(
          (item) =>
            hasPlaced(pod.foreign, toPlaced(item)) &&
            !isNamedInAnnotations(pod.sample ?? pod.object, item),
        )
        .flatMap((item) => {
          const same = byKey.get(getSidecarKey(workload.namespace, item))
          return same ? [[getImage(item), same] as const] : []
        })
      if (seen.length === 0) return pod
      const newest = new Map(seen.map(([image, [first]]) => [image, first.image]))
      const update = (image: string) => newest.get(image) ?? image
      const evidence = [
        ...workload.running,
        ...seen.flatMap(([, same]) => same.map((each) => each.pod)),
      ]
      const updated = mapPlaced(pod.object, pod.foreign, update)
      const foreign = pod.foreign.map(({ place, image }) => ({ place, image: update(image) }))
      return { ...pod, ...expectPod(updated, pod.sender, foreign, evidence) }
    })
    return { ...workload, next }
  })
}

function listSidecars({ namespace, running, next }: Workload): Sidecar[] {
  const names = new Set(next.flatMap(({ injected = [] }) => injected))
  return running.flatMap((pod) =>
    listImageItems(pod)
      .filter((item) => names.has(stringAt(item, 'name')) && !isNamedInAnnotations(pod, item))
      .map((item) => ({ key: getSidecarKey(namespace, item), image: getImage(item), pod })),
  )
}

function getSidecarKey(namespace: string, item: JsonObject): string {
  return `${namespace} ${stringAt(item, 'name')} ${getRepository(getImage(item))}`
}

/**
 * True if an annotation of the Pod names this image's repository. Injectors let a Pod override its
 * sidecar image that way, so that image is not the one that other Pods would get.
 */
function isNamedInAnnotations(pod: JsonObject, item: JsonObject): boolean {
  const repository = getRepository(getImage(item))
  return Object.values(objectAt(pod, 'metadata', 'annotations')).some(
    (value) => typeof value === 'string' && getRepository(value) === repository,
  )
}
