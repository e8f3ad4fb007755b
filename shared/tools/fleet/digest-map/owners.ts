import { pinnedDigest, withoutDigest } from '../../../image/pin.ts'
import type { JsonObject } from '../../../json.ts'
import { type CompiledPolicy, compareTexts } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import {
  hasPlaced,
  listImages,
  listPlacedImages,
  mapImages,
  type PlacedImage,
} from '../../pod-images.ts'
import { listOwnerKeys } from '../../webhook/digest-map/format.ts'
import type { ListedPod } from '../audit/pod-groups.ts'
import { type ExpectedPod, expectPod } from '../verified-list/expected-pod.ts'
import { formatWorkload, type ReplacedWorkload } from '../verified-list/workloads.ts'
import { listWantedFallbacks } from './fallbacks.ts'
import type { PinnedTags, TagFinder } from './pinned-tags.ts'
import type { Digests, WantedFallback } from './types.ts'

/** A Pod that reaches mutate with tags. */
export interface SentPod {
  tags: PinnedTags
  fallbacks: readonly WantedFallback[]
  /** The Pod after mutate or the map has written these digests. */
  pin: (digests: Digests) => JsonObject
}

export interface RunningDigest {
  digest: string
  /** It is known only from `imageID`, because the Pod names the bare tag. */
  isReported: boolean
}

/** A controller, or one of its revisions, whose next Pods name tags. */
export interface TagOwner {
  namespace: string
  /** Its key in the map. */
  owner: string
  /** Its top owner, as `namespace/Kind/name`. */
  workload: string
  pods: readonly SentPod[]
  /** Its next Pods may have other tags than those in `pods`. */
  isInDoubt: boolean
  /** For each tag, what the newest Pod with that tag runs. */
  running: ReadonlyMap<string, RunningDigest>
}

/** `general` is the result of `findGeneralPolicies`. */
export function listTagOwners(
  workload: ReplacedWorkload,
  findTags: TagFinder,
  general: ReadonlySet<CompiledPolicy>,
): TagOwner[] {
  const { namespace } = workload
  const podsByKey = grouped(workload.pods, ({ owned = {} }) => listOwnerKeys(owned)[0])
  const next = [...workload.next, ...listOlderRevisions(workload)]
  return [...grouped(next, ({ ownerKey }) => ownerKey)].flatMap(([owner, expected]) => {
    if (!owner) return []
    const pods = expected
      .map((pod) => toSentPod(pod, (sent) => findTags(namespace, sent, pod.sender), general))
      .filter(({ tags }) => tags.size > 0)
    const isInDoubt = expected.some((pod) => pod.isInDoubt)
    if (pods.length === 0 && !isInDoubt) return []
    const running = findRunningDigests(podsByKey.get(owner) ?? [], expected)
    return { namespace, owner, workload: formatWorkload(workload), pods, isInDoubt, running }
  })
}

function toSentPod(
  { object, maybeTags, origin, mutated }: ExpectedPod,
  findTags: (sent: JsonObject) => PinnedTags,
  general: ReadonlySet<CompiledPolicy>,
): SentPod {
  const toSent = (image: string, place: string) =>
    hasPlaced(maybeTags, { place, image }) ? withoutDigest(image) : image
  // The map runs before any rewrite, which may end the match of a policy that would pin another image.
  const pinned = mutated && findTags(mutated)
  const unpinned = listImages(mutated ?? {}).filter((image) => !pinned?.has(image))
  const tags = new Map(
    [...findTags(mapImages(object, toSent))].filter(([tag]) => !unpinned.includes(tag)),
  )
  const pin = (digests: Digests) =>
    mapImages(object, (image, place) => {
      const tag = toSent(image, place)
      if (!tags.has(tag)) return image
      return digests.has(tag) ? `${tag}@${digests.get(tag)}` : tag
    })
  const shared = [...tags.keys()].filter((tag) => tags.get(tag)?.some((it) => general.has(it)))
  return { tags, fallbacks: listWantedFallbacks(shared, origin?.pod), pin }
}

/**
 * A StatefulSet creates Pods of its older revision until a rollout has reached them. That template
 * is not listed, so the running Pods stand for it.
 */
function listOlderRevisions(workload: ReplacedWorkload): ExpectedPod[] {
  const { owner, running, next, pinsOnlyPods } = workload
  if (owner.kind !== 'StatefulSet' && owner.kind !== 'DaemonSet') return []
  const known = new Set(next.map(({ ownerKey }) => ownerKey))
  const sent = next.flatMap(({ object, maybeTags }) => [
    ...listImages(object),
    ...maybeTags.map(({ image }) => withoutDigest(image)),
  ])
  const mayBeTag = ({ image }: PlacedImage) =>
    sent.includes(withoutDigest(image)) || (pinsOnlyPods && !sent.includes(image))
  return running.flatMap((pod) => {
    const [ownerKey] = listOwnerKeys(pod)
    if (known.has(ownerKey)) return []
    return {
      ...expectPod(pod, owner.kind, listPlacedImages(pod).filter(mayBeTag), running),
      ownerKey,
    }
  })
}

/** An expected Pod has a digest that none of the owner's Pods has if an injector got a new tag. */
function findRunningDigests(pods: readonly ListedPod[], expected: readonly ExpectedPod[]) {
  const found = new Map<string, RunningDigest>()
  const note = (image: string, reported?: string) => {
    const [tag, written] = [withoutDigest(image), pinnedDigest(image)]
    const digest = written ?? reported
    if (digest && !found.has(tag)) found.set(tag, { digest, isReported: written === undefined })
  }
  for (const { owned = {}, group } of pods.toSorted((a, b) => compareTexts(b.created, a.created))) {
    for (const image of listImages(owned))
      note(image, group.images.find((each) => each.image === image)?.digest)
  }
  for (const { image } of expected.flatMap(({ maybeTags }) => maybeTags)) note(image)
  return found
}
