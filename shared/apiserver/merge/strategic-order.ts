import type { JsonValue } from '../../json.ts'
import type { TypeSchema } from '../catalog.ts'
import { itemId } from './directives.ts'

type Items = readonly JsonValue[]

/** Where each id first occurs. */
export function positionsIn(items: Items, list: TypeSchema): Map<string, number> {
  return new Map(items.map((item, index) => [itemId(item, list), index] as const).reverse())
}

/**
 * Orders a merged list. The items that `wanted` names follow its order. Any other item comes as
 * late as it can without falling behind one that followed it in `stored`, so new items come first.
 */
export function inPatchOrder(
  merged: Items,
  wanted: Items,
  stored: Items,
  list: TypeSchema,
): JsonValue[] {
  const wantedAt = positionsIn(wanted, list)
  const storedAt = positionsIn(stored, list)
  const ranked = merged.map((item) => {
    const id = itemId(item, list)
    return { item, turn: wantedAt.get(id) ?? -1, rank: storedAt.get(id) ?? -1 }
  })
  const named = ranked.filter(({ turn }) => turn >= 0).sort((a, b) => a.turn - b.turn)
  let reached = -1
  for (const entry of named) {
    reached = Math.max(reached, entry.rank)
    entry.rank = reached
  }
  const others = ranked.filter(({ turn }) => turn < 0)
  return [...named, ...others].sort((a, b) => a.rank - b.rank).map(({ item }) => item)
}

/** True when `order` names all the items, and in their order. */
export function followsOrder(items: Items, order: Items, list: TypeSchema): boolean {
  const ids = items.map((item) => itemId(item, list))
  let found = 0
  for (const entry of order) if (itemId(entry, list) === ids[found]) found++
  return found === ids.length
}
