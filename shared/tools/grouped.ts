import { MAX_NAMED_POLICIES } from '../listing.ts'

export type NonEmpty<Item> = [Item, ...Item[]]

/** `Map.groupBy`, with a type that says that no group is empty. */
export function grouped<Item, Key>(
  items: Iterable<Item>,
  keyOf: (item: Item) => Key,
): Map<Key, NonEmpty<Item>> {
  return Map.groupBy(items, (item) => keyOf(item)) as Map<Key, NonEmpty<Item>>
}

/** The items with equal keys, in the order of their first appearance. */
export function groupsOf<Item>(
  items: Iterable<Item>,
  keyOf: (item: Item) => unknown,
): NonEmpty<Item>[] {
  return [...grouped(items, keyOf).values()]
}

/** The items without those whose JSON repeats an earlier one's. */
export function distinct<Item>(items: Iterable<Item>): Item[] {
  return groupsOf(items, (each) => JSON.stringify(each)).map(([first]) => first)
}

/**
 * Groups the items that say the same about different policies, if there are too many to print each.
 * Every other item is a group of its own. `getKey` is undefined for an item that is never grouped.
 */
export function groupRepeated<T>(
  items: readonly T[],
  getKey: (item: T) => string | undefined,
): [T, ...T[]][] {
  const byKey = grouped(items, getKey)
  return items.flatMap((item): [T, ...T[]][] => {
    const key = getKey(item)
    const same = key === undefined ? undefined : byKey.get(key)
    if (same === undefined || same.length <= MAX_NAMED_POLICIES) return [[item]]
    return item === same[0] ? [same] : []
  })
}
