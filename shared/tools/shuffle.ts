/** Returns the items in a random order. `random` gives numbers in [0, 1). */
export function shuffle<T>(items: readonly T[], random = Math.random): T[] {
  return items
    .map((item) => ({ item, place: random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ item }) => item)
}
