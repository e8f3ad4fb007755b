import { utf8 } from '../../../bytes.ts'
import { stringsAt } from '../../../json/fields.ts'
import { compareTexts } from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import { formatMapRules, type MappedTag } from '../../webhook/digest-map/format.ts'
import { MAX_LIST_BYTES } from '../verified-list/update.ts'
import type { StoredMap } from './role.ts'

export type MapContents = Pick<StoredMap, 'tags' | 'leftOut'>

interface SizedOwner {
  tags: readonly MappedTag[]
  namespace: string
  key: string
  isMapped: boolean
  bytes: number
  /**
   * Its rule without names, as JSON. It counts once for all owners with the same one. Splitting a
   * long rule adds under one percent, for which etcd has room.
   */
  rule: string
}

/**
 * Leaves out whole owners until the map's role is no larger than the list's may be. Each namespace
 * first gets an equal share, and what one does not need goes to the others. Within a share, the
 * owners that are mapped already come first.
 */
export function fitOwners(
  owners: readonly (readonly MappedTag[])[],
  isMapped: (tag: MappedTag) => boolean,
  maxBytes = MAX_LIST_BYTES,
): MapContents {
  const sorted = owners
    .flatMap((tags) => (tags[0] ? measure(tags, tags[0], isMapped(tags[0])) : []))
    .sort(
      (a, b) =>
        Number(b.isMapped) - Number(a.isMapped) ||
        compareTexts(a.namespace, b.namespace) ||
        compareTexts(a.key, b.key),
    )
  const taken = new Set<SizedOwner>()
  const rules = new Set<string>()
  /** Returns how many bytes it has used. */
  const take = (some: readonly SizedOwner[], room: number) => {
    let used = 0
    for (const each of some) {
      const bytes = each.bytes + (rules.has(each.rule) ? 0 : each.rule.length + ','.length)
      if (taken.has(each) || used + bytes > room) continue
      used += bytes
      rules.add(each.rule)
      taken.add(each)
    }
    return used
  }
  const smallestFirst = groupsOf(sorted, ({ namespace }) => namespace)
    .map((own) => ({ own, bytes: own.reduce((sum, { bytes }) => sum + bytes, 0) }))
    .sort((a, b) => a.bytes - b.bytes || compareTexts(a.own[0].namespace, b.own[0].namespace))
  let left = maxBytes
  // From the first namespace that does not fit, all get the same, so that none displaces another.
  let share: number | undefined
  for (const [at, { own }] of smallestFirst.entries()) {
    const room = share ?? left / (smallestFirst.length - at)
    left -= take(own, room)
    if (!own.every((each) => taken.has(each))) share = room
  }
  take(sorted, left)
  return { tags: [...taken].flatMap(({ tags }) => tags), leftOut: sorted.length - taken.size }
}

function measure(
  tags: readonly MappedTag[],
  { namespace, owner }: MappedTag,
  isMapped: boolean,
): SizedOwner {
  const rules = formatMapRules(tags)
  const rule = JSON.stringify({ ...rules[0], resourceNames: [] })
  const names = rules.flatMap((each) => stringsAt(each, 'resourceNames'))
  const bytes = utf8(JSON.stringify(names)).length
  return { tags, namespace, key: owner, isMapped, bytes, rule }
}
