import {
  formatMark,
  MARK_ANNOTATION,
  type Mark,
  readMark,
} from '../../../../admission/digest-mark.ts'
import { objectAt, stringAt, withFields, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { listOwnerKeys } from '../../../webhook/digest-map/format.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import type { Listing } from '../../audit/listing.ts'
import { isGone } from '../../digest-map/resolve.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import { isHashCompatible } from '../hashes.ts'
import { changePods } from './exempt-tags.ts'
import type { MapLookup } from './map-lookup.ts'
import { type Block, toBlock } from './reasons.ts'
import type { SentPod, SentTag } from './sent-tags.ts'
import type { Forecast } from './shared.ts'

// These functions say why a Pod that names a tag would not come back, despite the digest map.

/** The Pods that the validating webhooks get in the outages. */
export interface OutagePods {
  pods: ExpectedPod[]
  /** Those of `pods` with some digests from the map and others of today. No refresh lists them. */
  mixed: ExpectedPod[]
  /** Why the map would not supply the digests, or mutate would not. */
  blocks: Block[]
  /** The Pod that the mutating webhooks get, if it has a tag for the map. */
  sent?: ExpectedPod
}

export interface MapRun extends Pick<Listing, 'mappedHashes'> {
  map: MapLookup
  lists: readonly ImageList[]
  cluster: string
}

export function explainUnresolved({ tag, current }: SentTag, { cluster }: MapRun): Block[] {
  if ('digest' in current) return []
  return isGone(current.error)
    ? [toBlock('missing-tag', cluster, { detail: tag })]
    : [toBlock('unavailable', cluster, { detail: current.error.message })]
}

/** `lacking` are the tags that stay bare when mutate does not answer. */
export function explainMap(
  { pod, tags }: SentPod,
  lacking: readonly SentTag[],
  run: MapRun,
): Block[] {
  const { map, lists, cluster, mappedHashes } = run
  if (map.missing.length > 0)
    return map.missing.map((detail) => toBlock('no-map', cluster, { detail }))
  const pinning = tags.flatMap(({ policies }) => policies)
  const isSynced = lists
    .filter(({ digestMap }) => digestMap?.policies.some((each) => pinning.includes(each)))
    .every((list) => mappedHashes?.some((hash) => isHashCompatible(hash, list)) ?? true)
  if (!isSynced) return [toBlock('map-not-synced', cluster)]
  if (pod.ownerKey === undefined)
    return [toBlock(pod.origin ? 'no-owner' : 'invalid-owner', cluster)]
  const namespace = stringAt(pod.object, 'metadata', 'namespace')
  const owners = listOwnerKeys(pod.object)
  return lacking
    .filter(({ current }) => 'digest' in current)
    .map(({ tag }) => {
      const isInMap = map.tags.some(
        (each) => each.tag === tag && each.namespace === namespace && owners.includes(each.owner),
      )
      const reason = isInMap ? 'map-skipped' : map.leftOut > 0 ? 'map-full' : 'not-mapped'
      return toBlock(reason, cluster, { detail: tag })
    })
}

/** A refresh maps no Pod that has one of these reasons, so that reason has to be dealt with first. */
const UNLISTABLE: readonly Block['reason'][] = ['rejected', 'exception', 'rewritten', 'unavailable']

/**
 * Adds the blocks of the map to those of its Pods, without advising the same refresh twice.
 * `ofPods` starts with one list for each of `pods`.
 */
export function mergeBlocks(
  { pods, mixed, blocks: ofMap }: OutagePods,
  ofPods: readonly (readonly Block[])[],
  cluster: string,
): Block[] {
  const isUnmapped = ({ reason }: Block) => reason === 'not-mapped'
  const isUnlisted = ({ reason }: Block) => reason === 'not-listed'
  const found = ofPods.flatMap((blocks, at) =>
    mixed.some((pod) => pod === pods[at])
      ? blocks.map((each) => (isUnlisted(each) ? toBlock('moved-tags', cluster) : each))
      : blocks,
  )
  if (found.some(({ reason }) => UNLISTABLE.includes(reason)))
    return [...ofMap.filter((each) => !isUnmapped(each)), ...found]
  return [...ofMap, ...found.filter((each) => !(isUnlisted(each) && ofMap.some(isUnmapped)))]
}

/** Forecasts the Pod, and names the violations that only its mark causes. */
export function forecastWithMark(
  pod: ExpectedPod,
  cluster: string,
  forecast: (pod: ExpectedPod) => Forecast,
): Forecast {
  const marked = forecast(pod)
  const isViolation = ({ reason }: Block) => reason === 'violation'
  if (!marked.blocks.some(isViolation) || readMark(pod.object) === undefined) return marked
  const others = forecast(changePods(pod, (each) => withMark(each, undefined))).blocks
  const blocks = marked.blocks.map((block) =>
    isViolation(block) && others.every(({ policy }) => policy !== block.policy)
      ? toBlock('map-mark', cluster, { policy: block.policy })
      : block,
  )
  return { ...marked, blocks }
}

export function withMark(pod: JsonObject, mark: Mark | undefined): JsonObject {
  if (mark === undefined && readMark(pod) === undefined) return pod
  const annotations = withFields(objectAt(pod, 'metadata', 'annotations'), {
    [MARK_ANNOTATION]: mark && formatMark(mark),
  })
  return withMetadata(pod, { annotations })
}
