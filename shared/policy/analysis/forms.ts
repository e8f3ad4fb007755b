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
import { concat, currentItem, EMPTY_LIST, repeat } from './lists.ts'
import { and, conditional, not, or } from './logic.ts'
import {
  after,
  CONSTANT,
  derive,
  FAILS,
  FALLIBLE,
  failsUnless,
  isConstant,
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
