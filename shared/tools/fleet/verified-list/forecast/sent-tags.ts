import { MARK_ANNOTATION } from '../../../../admission/digest-mark.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { objectAt, stringAt, withFields, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../../../seal/annotation.ts'
import { mapImages } from '../../../pod-images.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import type { Listing, ListingPorts } from '../../audit/listing.ts'
import { createTagFinder } from '../../digest-map/pinned-tags.ts'
import { createImageResolver, type Resolution } from '../../digest-map/resolve.ts'
import type { ExpectedPod } from '../expected-pod.ts'

/** A tag whose digest the map has to supply. */
export interface SentTag {
  tag: string
  /** The policies that would pin it. */
  policies: readonly CompiledPolicy[]
  /** What it points to today. */
  current: Resolution
}

/** A next Pod as it reaches mutate. */
export interface SentPod {
  pod: ExpectedPod
  tags: readonly SentTag[]
}

/** Returns a function that finds and resolves the tags of a next Pod which belong into the map. */
export async function createSentPodFinder(
  lists: readonly ImageList[],
  listing: Listing,
  ports: ListingPorts,
): Promise<(expected: ExpectedPod) => Promise<SentPod>> {
  const findTags = await createTagFinder(lists, listing, ports.now())
  const resolve = createImageResolver(ports)
  return async (expected) => {
    const { object, maybeTags, sender, origin } = expected
    const unpin = (some: readonly string[]) =>
      mapImages(object, (image) => (some.includes(image) ? withoutDigest(image) : image))
    const found = findTags(stringAt(object, 'metadata', 'namespace'), unpin(maybeTags), sender)
    const tags: SentTag[] = []
    for (const [tag, policies] of found)
      tags.push({ tag, policies, current: await resolve(tag, policies) })
    const mapped = maybeTags.filter((image) => found.has(withoutDigest(image)))
    const pod = {
      ...expected,
      // An operator's Pod is known only as it is stored.
      object: origin ? unpin(mapped) : withoutAnswers(unpin(mapped)),
      maybeTags: maybeTags.filter((image) => !mapped.includes(image)),
    }
    return { pod, tags }
  }
}

function withoutAnswers(pod: JsonObject): JsonObject {
  const annotations = withFields(objectAt(pod, 'metadata', 'annotations'), {
    [MARK_ANNOTATION]: undefined,
    [OUTCOMES_ANNOTATION]: undefined,
    [SEAL_ANNOTATION]: undefined,
  })
  return withMetadata(pod, { annotations })
}
