import { type Group, isSingle, product, union } from './groups.ts'
import { conditional } from './logic.ts'
import { after, CONSTANT, choice, FALLIBLE, isPerItem, type Summary, wrap } from './summary.ts'

/** `[]`. */
export const EMPTY_LIST: Summary = { ...wrap('list', CONSTANT), is: 'empty' }

/** `a + b` for lists. */
export function concat(a: Summary, b: Summary): Summary {
  const both = choice(a, b)
  return { ...both, group: (both.direction === 'increasing' ? product : union)(a.group, b.group) }
}

/** A loop over a list or a map. */
interface Loop {
  /** The id of its node. */
  id: number
  range: Summary
  /** The neutral element of `combine`. */
  start: Summary
  combine(a: Summary, b: Summary): Summary
}

/** The current item of a loop. Whichever group it depends on, that is the same one in every use. */
export function currentItem({ item = CONSTANT }: Summary, id: number): Summary {
  return item.group === 'either' ? { ...item, group: id } : item
}

/**
 * The result of a loop. Each possible item contributes `range has it ? step : start`, and
 * combining more than two such turns would not change the summary.
 */
export function repeat({ id, range, start, combine }: Loop, step: Summary): Summary {
  const own = currentItem(range, id).group
  const group = range.group !== undefined && isPerItem(range) && isSingle(own) ? own : range.group
  const hasItem: Summary = { ...CONSTANT, type: 'bool', direction: range.direction, group }
  const turn = outside(id, conditional(hasItem, step, start))
  const isIterable = range.type === 'list' || range.type === 'map'
  return after(isIterable ? range : after(FALLIBLE, range), combine(turn, turn))
}

/** Outside a loop, the group of its current item is just some group. */
function outside(id: Group, value: Summary): Summary {
  const group = value.group === id ? 'either' : value.group
  const item = value.item && outside(id, value.item)
  return { ...value, group, item, isPerItem: isPerItem(value) }
}
