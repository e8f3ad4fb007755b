import { utf8 } from '../../../bytes.ts'
import { objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { grouped, groupsOf } from '../../grouped.ts'
import { listImages } from '../../pod-images.ts'
import {
  FALLBACK_KEY,
  formatMapRules,
  isFallback,
  type MappedTag,
} from '../../webhook/digest-map/format.ts'
import { MAX_LIST_BYTES } from '../verified-list/update.ts'
import { fitOwners } from './fit.ts'
import type { OwnerChoices, WantedFallback } from './types.ts'

// A fallback gives a tag its digest in the Pods of an owner that the last refresh has not seen, such
// as a new revision, or a Job that was started by hand.

/** A template can have any text as its image, and a space or a comma would break the map's format. */
const IMAGE = /^[\w.:/@-]{1,1000}$/

/**
 * The lines that let any owner's Pod get these tags. The policy marks a Pod before an injector has
 * run, so a Pod that is `sent` without any of them is recognized by its first image.
 */
export function listWantedFallbacks(
  tags: readonly string[],
  sent: JsonObject | undefined,
): WantedFallback[] {
  const first = stringAt(objectsAt(sent, 'spec', 'containers')[0], 'image')
  const isHidden = sent && IMAGE.test(first) && !listImages(sent).some((it) => tags.includes(it))
  const keys = isHidden ? [FALLBACK_KEY, FALLBACK_KEY + first] : [FALLBACK_KEY]
  return keys.flatMap((owner) => tags.map((tag) => ({ owner, tag })))
}

interface Sources {
  /** The tags of all owners, also of those that do not fit into the map. */
  owned: readonly MappedTag[]
  /** The owners that this refresh has seen. The stored fallbacks of other tags are still wanted. */
  seen: readonly OwnerChoices[]
  stored: readonly MappedTag[]
}

const getTagId = ({ namespace, tag }: Pick<MappedTag, 'namespace' | 'tag'>) => `${namespace} ${tag}`

const getLineId = (line: Omit<MappedTag, 'digest'>) => `${getTagId(line)} ${line.owner}`

/** Adds the fallbacks of the tags whose owners agree on a digest, as far as `fitted` leaves room. */
export function addFallbacks(
  fitted: readonly MappedTag[],
  { owned, seen, stored }: Sources,
  maxBytes = MAX_LIST_BYTES,
): MappedTag[] {
  const before = stored.filter(isFallback)
  const seenTags = new Set(
    seen.flatMap(({ namespace, tags }) => tags.map((tag) => getTagId({ namespace, tag }))),
  )
  const wanted = [
    ...seen.flatMap(({ namespace, fallbacks }) => fallbacks.map((it) => ({ ...it, namespace }))),
    ...before.filter((line) => !seenTags.has(getTagId(line))),
  ]
  const byTag = grouped(owned, getTagId)
  const agreed = groupsOf(wanted, getTagId).map((same) => {
    const [digest, other] = new Set(byTag.get(getTagId(same[0]))?.map((each) => each.digest))
    if (digest === undefined || other !== undefined) return []
    return groupsOf(same, getLineId).map(([line]) => ({ ...line, digest }))
  })
  const room = maxBytes - utf8(JSON.stringify(formatMapRules(fitted))).length
  const had = new Set(before.map(getTagId))
  return [...fitted, ...fitOwners(agreed, (line) => had.has(getTagId(line)), room).tags]
}
