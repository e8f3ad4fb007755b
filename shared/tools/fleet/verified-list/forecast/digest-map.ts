import pLimit from 'p-limit'
import { MARK, readMark } from '../../../../admission/digest-mark.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { apiHost, parseReference } from '../../../../image/reference.ts'
import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { groupsOf } from '../../../grouped.ts'
import { listImages, mapImages } from '../../../pod-images.ts'
import type { MappedTag } from '../../../webhook/digest-map/format.ts'
import type { WebhookOptions } from '../../../webhook/types.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import { CONCURRENT_PODS } from '../../audit/evaluate-pod.ts'
import type { Listing, ListingPorts } from '../../audit/listing.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import {
  explainMap,
  explainUnresolved,
  type MapRun,
  type OutagePods,
  withMark,
} from './map-blocks.ts'
import { createMapLookup } from './map-lookup.ts'
import { fromFault } from './native.ts'
import { createSentPodFinder, type SentPod, type SentTag } from './sent-tags.ts'
import type { Refreshed } from './shared.ts'

// What becomes of a Pod's tags depends on what is down. Without the functions, the map supplies all
// digests. Without a registry, it supplies those of that registry. Without a key service, mutate
// writes today's digests. The workload comes back only if each of those Pods does.

interface Cluster {
  lists: readonly ImageList[]
  listing: Listing
  options: WebhookOptions
  refreshed: Refreshed | undefined
}

/** Resolves the tags of these next Pods, and reads the map. Without a map, it makes no request. */
export async function createOutageFinder(
  all: readonly ExpectedPod[],
  { listing, options, refreshed, lists }: Cluster,
  ports: ListingPorts,
): Promise<{ findOutagePods: (pod: ExpectedPod) => OutagePods; mapUnread?: string | undefined }> {
  if (!lists.some(({ digestMap }) => digestMap)) return { findOutagePods: asExpected }
  const findSent = await createSentPodFinder(lists, listing, ports)
  const sent = new Map<ExpectedPod, SentPod>()
  await pLimit(CONCURRENT_PODS).map(all, async (pod) => {
    await ports.onProgress?.('evaluated', 0)
    sent.set(pod, await findSent(pod))
  })
  const current = [...sent.values()].flatMap(listCurrentTags)
  const map = await createMapLookup(listing, options, current, refreshed)
  const run = { map, lists, cluster: listing.cluster.name, mappedHashes: listing.mappedHashes }
  const findOutagePods = (pod: ExpectedPod) => {
    const own = sent.get(pod)
    return own?.tags.length ? listOutagePods(pod, own, run) : asExpected(pod)
  }
  return { findOutagePods, mapUnread: map.unread }
}

function asExpected(pod: ExpectedPod): OutagePods {
  return { pods: [pod], mixed: [], blocks: [] }
}

/** What a refresh would write for a Pod whose owner has no listed Pod. */
function listCurrentTags({ pod: { object, ownerKey: owner }, tags }: SentPod): MappedTag[] {
  const namespace = stringAt(object, 'metadata', 'namespace')
  return tags.flatMap(({ tag, current }) =>
    owner && 'digest' in current ? { namespace, owner, tag, digest: current.digest } : [],
  )
}

function listOutagePods(expected: ExpectedPod, sent: SentPod, run: MapRun): OutagePods {
  const { tags } = sent
  const unanswered = admit(sent, run)
  const isSupplied = ({ tag }: SentTag) => !listImages(unanswered.pod.object).includes(tag)
  const unresolved = tags.flatMap((each) => explainUnresolved(each, run))
  const lacking = tags.filter((each) => !isSupplied(each))
  const blocks = [
    ...unresolved,
    ...(unanswered.faults.length > 0
      ? unanswered.faults.map(fromFault)
      : explainMap(sent, lacking, run)),
  ]
  const ofMap = lacking.length === 0 ? [unanswered.pod] : []
  if (unresolved.length > 0) return { pods: ofMap, mixed: [], blocks, sent: sent.pod }
  const asWritten = listAsWritten(expected, sent, run, ofMap.length > 0)
  const whole = [...ofMap, admit(sent, run, []).pod, ...asWritten]
  const byRegistry = groupsOf(tags, ({ tag }) => apiHost(parseReference(tag)))
  const partly =
    ofMap.length > 0 && byRegistry.length > 1
      ? byRegistry.map((down) => admit(sent, run, down).pod)
      : []
  const pods = groupsOf([...whole, ...partly], ({ object }) => listImages(object).join()).map(
    ([first]) => first,
  )
  return { pods, mixed: pods.filter((each) => partly.includes(each)), blocks, sent: sent.pod }
}

/**
 * A digest in an injected image or in an operator's Pod may also have been sent like that. The
 * tags of the template then still get their digests, from mutate and, if it has them, from the map.
 */
function listAsWritten(
  expected: ExpectedPod,
  sent: SentPod,
  run: MapRun,
  isMapped: boolean,
): ExpectedPod[] {
  if (expected.maybeTags.length <= sent.pod.maybeTags.length) return []
  const pod = { ...expected, maybeTags: sent.pod.maybeTags }
  const tags = sent.tags.filter(({ tag }) => listImages(pod.object).includes(tag))
  if (tags.length === 0) return [pod]
  return [...(isMapped ? [admit({ pod, tags }, run).pod] : []), admit({ pod, tags }, run, []).pod]
}

/**
 * Runs both passes of the map's policy. Between them mutate pins the tags, except those whose
 * registry is `down`. Without that argument, mutate does not answer.
 */
function admit({ pod, tags }: SentPod, { map }: MapRun, down?: readonly SentTag[]) {
  const first = map.admission.mutate(pod.origin?.pod ?? pod.object, pod.sender)
  const marked = readMark(first.object)
  const needed = down?.map(({ tag }) => tag) ?? []
  const answer = { state: needed.length > 0 ? MARK.needed : MARK.notNeeded, tags: needed }
  const pinned = tags
    .filter((each) => down !== undefined && !down.includes(each))
    .flatMap(({ tag, current }) => ('digest' in current ? `${tag}@${current.digest}` : []))
  const answered = withMark(withDigests(pod.object, pinned), marked && down ? answer : marked)
  const { object, faults } = first.finish(answered)
  const mark = readMark(object)
  const stored: ExpectedPod = {
    ...pod,
    object,
    sample: pod.sample && withMark(pod.sample, mark),
    mutated: pod.mutated && withMark(withDigests(pod.mutated, listImages(object)), mark),
  }
  return { pod: stored, faults }
}

/** Replaces each tag by the one of `images` that has the same tag. */
function withDigests(pod: JsonObject, images: readonly string[]): JsonObject {
  return mapImages(pod, (own) => images.find((image) => withoutDigest(image) === own) ?? own)
}
