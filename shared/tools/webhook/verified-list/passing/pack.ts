/** Puts each item into the first part that it can share, or into a new one. */
export function pack<Item>(items: readonly Item[], canShare: (part: Item[]) => boolean): Item[][] {
  if (items.length > 0 && canShare([...items])) return [[...items]]
  const parts: Item[][] = []
  for (const item of items) {
    const part = parts.find((each) => canShare([...each, item]))
    if (part) part.push(item)
    else parts.push([item])
  }
  return parts
}
