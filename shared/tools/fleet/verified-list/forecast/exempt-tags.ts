import { withoutDigest } from '../../../../image/pin.ts'
import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { policyId } from '../../../../policy/types.ts'
import { listImages, mapImages } from '../../../pod-images.ts'
import { isExemptTag } from '../../../webhook/verified-list/filter/apply.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import { HAS_NO_TWIN } from '../../../webhook/verified-list/obstacles.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import { type Block, fromObstacle, toBlock } from './reasons.ts'
import type { Forecast } from './shared.ts'

// Mutate pins the exempt tags of a listed Pod only while it is up. So a running Pod has digests that
// its replacement lacks during an outage.

const ANY_DIGEST = `sha256:${'0'.repeat(64)}`

/** The exempt tags with which this Pod may arrive, and which the list's webhook would pin. */
export function listExemptTags(
  { filter, exemptTags }: ImageList,
  { object, maybeTags }: ExpectedPod,
  time: number,
): string[] {
  if (exemptTags === undefined) return []
  const namespace = stringAt(object, 'metadata', 'namespace')
  const sent = new Set([...listImages(object), ...maybeTags.map(withoutDigest)])
  return [...sent].filter((image) =>
    isExemptTag(filter, exemptTags.terms, { namespace, image, time }),
  )
}

/** Gives these tags a digest, as mutate does. */
export function pinTags(pod: JsonObject, tags: readonly string[]): JsonObject {
  return mapImages(pod, (image) => (tags.includes(image) ? `${image}@${ANY_DIGEST}` : image))
}

/** The Pod as it is stored during an outage, without the digests that mutate has given these tags. */
export function withBareTags(pod: ExpectedPod, tags: readonly string[]): ExpectedPod {
  if (tags.length === 0) return pod
  const unpin = (image: string) =>
    tags.includes(withoutDigest(image)) ? withoutDigest(image) : image
  return changePods(pod, (each) => mapImages(each, unpin))
}

export function changePods(pod: ExpectedPod, change: (pod: JsonObject) => JsonObject): ExpectedPod {
  const { object, sample, mutated } = pod
  return {
    ...pod,
    object: change(object),
    sample: sample && change(sample),
    mutated: mutated && change(mutated),
  }
}

/** Blocks a Pod whose exempt tags send it to a webhook that fails closed. */
export function explainMissingTwin(
  { exemptTags, policies }: ImageList,
  tags: readonly string[],
): Block[] {
  if (exemptTags === undefined || exemptTags.failsOpen || tags.length === 0) return []
  return policies
    .filter((policy) => exemptTags.terms.some((term) => term.policy === policyId(policy)))
    .map((policy) => ({ ...fromObstacle({ ...HAS_NO_TWIN, policy }), detail: tags.join(', ') }))
}

/** Forecasts the Pod with these tags bare, and names the violations that only their digests avoid. */
export function forecastWithBareTags(
  pod: ExpectedPod,
  tags: readonly string[],
  cluster: string,
  forecast: (pod: ExpectedPod) => Forecast,
): Forecast {
  if (tags.length === 0) return forecast(pod)
  const bare = forecast(withBareTags(pod, tags))
  if (bare.blocks.every(({ reason }) => reason !== 'violation')) return bare
  const pinned = forecast(changePods(pod, (each) => pinTags(each, tags))).blocks
  const detail = [...new Set(tags)].join(', ')
  const blocks = bare.blocks.map((block) =>
    block.reason === 'violation' && pinned.every(({ policy }) => policy !== block.policy)
      ? toBlock('exempt-tag', cluster, { policy: block.policy, detail })
      : block,
  )
  return { ...bare, blocks }
}
