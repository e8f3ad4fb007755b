import type { CallNode } from '../../cel/ast.ts'
import {
  has,
  hasValue,
  orOptional,
  orValue,
  present,
  select,
  selectOptional,
  unwrap,
} from './fields.ts'
import { type Group, isSingle, product, union } from './groups.ts'
import { and, conditional, not, or } from './logic.ts'
import {
  after,
  CONSTANT,
  choice,
  derive,
  FAILS,
  FALLIBLE,
  failsUnless,
  isConstant,
  isPerItem,
  opaque,
  reversed,
  type Summary,
  strict,
  structOf,
  wrap,
} from './summary.ts'

/** The summary of a call from those of its operands, or undefined where the form does not apply. */
type Form = (operands: readonly [Summary, Summary, Summary], call: CallNode) => Summary | undefined

/** The calls that the analysis understands, by `name/number of operands`. Any other is `opaque`. */
export const FORMS: Readonly<Record<string, Form>> = {
  '!_/1': ([a]) => not(a),
  '_&&_/2': ([a, b]) => and(a, b),
  '_||_/2': ([a, b]) => or(a, b),
  '_?_:_/3': ([test, a, b]) => conditional(test, a, b),

  '_>_/2': ([a, b]) => exceeds(a, b),
  '_>=_/2': ([a, b]) => exceeds(a, b),
  '_<_/2': ([a, b]) => exceeds(b, a),
  '_<=_/2': ([a, b]) => exceeds(b, a),
  '_!=_/2': ([a, b]) => differs(a, b),
  '_==_/2': ([a, b]) => not(differs(a, b)),
  '_+_/2': ([a, b], call) => sum(a, b) ?? append(a, b, call),
  '_-_/2': ([a, b]) => sum(a, negative(b)),

  'size/1': ([list]) => size(list),
  '@in/2': ([item, list]) => contains(list, item),
  'flatten/1': ([list], { id }) => flatten(list, id),
  'distinct/1': ([list]) => (hasConstantItems(list) ? reordered(list) : undefined),
  'sort/1': ([list]) => sorted(list),
  'reverse/1': ([list]) => reordered(list),
  'dyn/1': ([a]) => a,

  '_[_]/2': ([of, key]) => select(of, key),
  '_[?_]/2': ([of, key]) => selectOptional(of, key),
  '_?._/2': ([of, key]) => selectOptional(of, key),
  'optional.of/1': ([a]) => present(a),
  'optional.none/0': () => ({ ...wrap('optional', CONSTANT), is: 'empty' }),
  'hasValue/1': ([a]) => hasValue(a),
  'value/1': ([a]) => unwrap(a),
  'orValue/2': ([a, b]) => orValue(a, b),
  'or/2': ([a, b]) => orOptional(a, b),

  // Not monotone, but known not to fail. A policy with an invalid literal pattern does not load.
  'startsWith/2': ([a, b]) => textTest(a, b),
  'endsWith/2': ([a, b]) => textTest(a, b),
  'contains/2': ([a, b]) => textTest(a, b),
  'matches/2': ([a, b]) => (b.text === undefined ? undefined : textTest(a, b)),
}

/** The range of a length or a count. */
export const COUNT = [0, 2 ** 32] as const

/** Below the limit of 64-bit integers by more than doubles can round away. */
const NO_OVERFLOW = 2 ** 62

/** `[]`. */
export const EMPTY_LIST: Summary = { ...wrap('list', CONSTANT), is: 'empty' }

/** A loop over a list or a map. */
interface Loop {
  /** The id of its node. */
  id: number
  range: Summary
  /** The neutral element of `combine`. */
  start: Summary
  combine(a: Summary, b: Summary): Summary
}

function exceeds(a: Summary, b: Summary): Summary | undefined {
  if (a.shape !== undefined || b.shape !== undefined) return undefined
  const isTotal = a.range ? b.range !== undefined : a.type === 'string' && b.type === 'string'
  const fails = failsUnless(isTotal)
  const result = derive([strict(a), reversed(strict(b))], { type: 'bool', fails })
  // Each group can stay within a limit that both together exceed.
  return result.group === 'each' ? { ...result, group: 'joint' } : result
}

/** Inequality is monotone only against the least value: `n != 0` is `n > 0`. */
function differs(a: Summary, b: Summary): Summary {
  if (isLeast(a, b) || isLeast(b, a)) return derive([strict(a), strict(b)], { type: 'bool' })
  return { ...opaque([a, b], FAILS.never), type: 'bool' }
}

function isLeast(least: Summary, of: Summary): boolean {
  if (least.is === 'null') return structOf(of)?.name === 'object'
  if (least.is === 'empty') return least.shape === 'list' && of.shape === 'list'
  return least.range?.every((bound) => bound === 0) === true && (of.range?.[0] ?? -1) >= 0
}

/** A sum that can overflow is not monotone. */
function sum(a: Summary, b: Summary): Summary | undefined {
  if (a.range === undefined || b.range === undefined) return undefined
  const range = [a.range[0] + b.range[0], a.range[1] + b.range[1]] as const
  return Math.max(-range[0], range[1]) < NO_OVERFLOW ? derive([a, b], { range }) : undefined
}

function negative(value: Summary): Summary {
  return { ...reversed(value), range: value.range && [-value.range[1], -value.range[0]] }
}

function append(a: Summary, b: Summary, { overloads }: CallNode): Summary | undefined {
  if (a.type === 'list' && b.type === 'list') return concat(a, b)
  const isList = a.type === 'list' || b.type === 'list' || overloads?.join() === 'add_list'
  return isList ? { ...after(FALLIBLE, concat(a, b)), type: 'list' } : undefined
}

function size(of: Summary): Summary {
  const counted = of.item === undefined ? opaque([of], FAILS.never) : strict(of)
  return derive([counted], { range: COUNT, fails: failsUnless((of.type ?? 'bool') !== 'bool') })
}

function contains(list: Summary, item: Summary): Summary | undefined {
  const isMap = structOf(list) !== undefined
  if (isMap && item.text !== undefined) return has(list, item)
  const hasFixedKeys = isMap ? list.item !== undefined : hasConstantItems(list)
  if (!hasFixedKeys || !isConstant(item)) return undefined
  return derive([list, item], { type: 'bool', fails: failsUnless(list.type === 'list') })
}

function flatten(list: Summary, id: number): Summary | undefined {
  const item = currentItem(list, id)
  // An item of unknown type may turn out to be a list, or stay as it is.
  const items = item.type === 'list' ? item : concat(wrap('list', CONSTANT), item)
  if (list.shape !== 'list' || items.shape !== 'list') return undefined
  const loop = { id, range: strict(list), start: EMPTY_LIST, combine: concat }
  return repeat(loop, { ...items, type: 'list' })
}

function reordered(list: Summary, isTotal = list.type === 'list'): Summary | undefined {
  if (list.shape !== 'list') return undefined
  if (isTotal) return list
  return list.direction === 'increasing' ? undefined : { ...after(FALLIBLE, list), is: undefined }
}

/** The k-th smallest of some integers moves as they do, but depends on the groups of all of them. */
function sorted(list: Summary): Summary | undefined {
  const { item = CONSTANT } = list
  if (item.range) return reordered({ ...list, item: { ...item, ...derive([item, item]) } })
  return isConstant(item) ? reordered(list, item.type === 'string') : undefined
}

function hasConstantItems({ item }: Summary): boolean {
  return item !== undefined && isConstant(item)
}

function textTest(a: Summary, b: Summary): Summary {
  const fails = failsUnless(a.type === 'string' && b.type === 'string')
  return { ...opaque([a, b], fails), type: 'bool' }
}

/** `a + b` for lists. */
export function concat(a: Summary, b: Summary): Summary {
  const both = choice(a, b)
  return { ...both, group: (both.direction === 'increasing' ? product : union)(a.group, b.group) }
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
