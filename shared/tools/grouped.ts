export type NonEmpty<Item> = [Item, ...Item[]]

/** `Map.groupBy`, which Node 20 lacks. */
export function grouped<Item, Key>(
  items: Iterable<Item>,
  keyOf: (item: Item) => Key,
): Map<Key, NonEmpty<Item>> {
  const groups = new Map<Key, NonEmpty<Item>>()
  for (const item of items) {
    const key = keyOf(item)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return groups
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
