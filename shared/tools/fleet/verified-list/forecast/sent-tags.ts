import { MARK_ANNOTATION } from '../../../../admission/digest-mark.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { objectAt, stringAt, withFields, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import {
  OUTCOMES_ANNOTATION,
  SEAL_ANNOTATION,
  UNSEALED_ANNOTATION,
} from '../../../../seal/annotation.ts'
import { mapPlaced } from '../../../pod-images.ts'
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
  /** What it points to today. Absent if no registry may be asked. */
  current: Resolution | undefined
}

/** A next Pod as it reaches mutate. */
export interface SentPod {
  pod: ExpectedPod
  tags: readonly SentTag[]
}

interface Options {
  lists: readonly ImageList[]
  now: number
  ports: ListingPorts | undefined
}

/**
 * Returns a function that lists the forms in which a next Pod may reach mutate. There are two
 * if a digest is known only from a running Pod: mutate may have added it, or it was sent like that.
 */
export async function createSentPodFinder(
  listing: Listing,
  { lists, now, ports }: Options,
): Promise<(expected: ExpectedPod) => Promise<SentPod[]>> {
  const findMapped = await createTagFinder(lists, listing, now)
  const resolve = ports && createImageResolver(ports)
  return async (expected) => {
    const { maybeTags, sender, origin } = expected
    const written = origin ? expected.object : asCreated(expected.object)
    const namespace = stringAt(written, 'metadata', 'namespace')
    const unpinned = maybeTags.length > 0 ? [mapPlaced(written, maybeTags, withoutDigest)] : []
    const sent: SentPod[] = []
    for (const object of [...unpinned, written]) {
      const tags: SentTag[] = []
      for (const [tag, policies] of findMapped(namespace, object, sender))
        tags.push({ tag, policies, current: await resolve?.(tag, policies) })
      sent.push({ pod: { ...expected, object }, tags })
    }
    return sent
  }
}

/** An operator's Pod is known only as it is stored, with what admission and the scheduler add. */
function asCreated(pod: JsonObject): JsonObject {
  const annotations = withFields(objectAt(pod, 'metadata', 'annotations'), {
    [MARK_ANNOTATION]: undefined,
    [OUTCOMES_ANNOTATION]: undefined,
    [SEAL_ANNOTATION]: undefined,
    [UNSEALED_ANNOTATION]: undefined,
  })
  const { nodeName: _, ephemeralContainers: __, ...spec } = objectAt(pod, 'spec')
  const hasSome = Object.keys(annotations).length > 0
  return withMetadata({ ...pod, spec }, { annotations: hasSome ? annotations : undefined })
}
