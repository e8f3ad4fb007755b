/** Groups neighbours that have the same key. */
export function groupRuns<Item, Key>(
  items: readonly Item[],
  keyOf: (item: Item, index: number) => Key,
): { key: Key; items: Item[] }[] {
  const runs: { key: Key; items: Item[] }[] = []
  for (const [index, item] of items.entries()) {
    const key = keyOf(item, index)
    const last = runs.at(-1)
    if (last !== undefined && last.key === key) last.items.push(item)
    else runs.push({ key, items: [item] })
  }
  return runs
}
