import type { Node } from '../../../../cel/ast.ts'
import { getChildren } from '../../../../cel/tree.ts'

// If a condition exceeds CEL's cost limit, the API server denies the request. So the cost is
// estimated for an object with a given number of items, and larger objects go to the functions.

/** This many characters of a string count as one item. */
export const ITEM_CHARS = 100

/** CEL charges one unit for ten characters that a function reads. */
const ITEM_COST = ITEM_CHARS / 10

/**
 * The most items that policies may read from `request`. That is enough for a controller, whose user
 * has only three or four groups.
 */
export const REQUEST_ITEMS = 10

/** What is known about the size of a value. */
interface Size {
  /** Its items, or for a string its length in items. */
  count: number
  /**
   * Set if this value is part of the current item of a loop over the object, and names that loop.
   */
  loop?: Node | undefined
  /** For a list or map literal, the size of its largest item. */
  item?: Size | undefined
  /** For a result of `split` or `findAll`, the size of the original string. */
  text?: Size | undefined
}

interface Scope {
  items: number
  names: ReadonlyMap<string, Size>
  /**
   * The outer loops for which a nested loop over a part of their current item is already running.
   */
  entered: readonly Node[]
}

const SMALL: Size = { count: 1 }

/** Estimates the highest cost of an expression, for objects with at most so many items. */
export function estimateCost(ast: Node, items: number): number {
  return getCost(ast, { items, names: new Map(), entered: [] })
}

function getCost(node: Node, scope: Scope): number {
  const sum = (nodes: readonly Node[], inner = scope) =>
    nodes.reduce((total, each) => total + getCost(each, inner), 0)
  if (node.k === 'const') return 0
  if (node.k === 'fold') {
    const range = getSize(node.range, scope)
    const perItem = sum([node.condition, node.step], enter(node, range, scope))
    return sum([node.range, node.accuInit, node.result]) + countItems(range, scope) * perItem
  }
  if (node.k === 'call' && node.fn === '_?_:_') {
    const [test = 0, ...branches] = node.args.map((each) => getCost(each, scope))
    return test + Math.max(...branches)
  }
  return getOwnCost(node, scope) + sum(getChildren(node))
}

function enter(node: Extract<Node, { k: 'fold' }>, range: Size, scope: Scope): Scope {
  const item = range.item ?? { count: 1, loop: node }
  const names = new Map(scope.names).set(node.accuVar, SMALL).set(node.iterVar, item)
  if (node.iterVar2 !== undefined) names.set(node.iterVar2, item)
  const entered = range.loop && !range.item ? [...scope.entered, range.loop] : scope.entered
  return { ...scope, names, entered }
}

/**
 * Estimates a loop's iterations. The item limit applies to all containers together, so the first
 * loop within each container adds no factor. Each further nested loop multiplies the cost.
 */
function countItems({ count, loop, text }: Size, { items, entered }: Scope): number {
  return loop && entered.includes(loop) ? items * (text ? ITEM_CHARS : 1) : count
}

const FREE = ['_&&_', '_||_', 'or', 'orValue']
const CHEAP = /^(!_|-_|_[-*/%]_|_\[\??_\]|_\?\._|@not_strictly_false|size|type|dyn|hasValue|value)$/
export const COMPARES = /^_(==|!=|<|<=|>|>=)_$/

/**
 * True for a constant, `size()` or `type()`. Comparing with such an operand costs the same, however
 * large the other operand is.
 */
export function isScalar(node: Node): boolean {
  return node.k === 'const' || (node.k === 'call' && ['size', 'type'].includes(node.fn))
}

function getOwnCost(node: Node, scope: Scope): number {
  // The API server builds a list of constants once, before any request.
  if (node.k === 'list') return node.elements.every(({ k }) => k === 'const') ? 0 : 10
  if (node.k === 'map' || node.k === 'struct') return 40
  if (node.k !== 'call') return 1
  if (FREE.includes(node.fn)) return 0
  if (CHEAP.test(node.fn)) return 1
  const operands = getChildren(node)
  const [first = 1, second = 1] = operands.map((each) => getSize(each, scope).count)
  const [firstChars, chars] = operands.map((each) =>
    each.k === 'const' && 'string' in each.value ? each.value.string.length : undefined,
  )
  if (COMPARES.test(node.fn))
    return operands.some(isScalar)
      ? 1 + Math.floor((chars ?? firstChars ?? 0) / 10)
      : ITEM_COST * Math.min(first, second)
  if (['distinct', 'sort', '@sortByAssociatedKeys'].includes(node.fn)) return 3 * first * first
  if (node.fn === '@in') return second
  if (node.fn === 'startsWith' || node.fn === 'endsWith') return ITEM_COST * first
  if (node.fn.startsWith('sets.')) return 2 * first * second
  if (['matches', 'find', 'findAll', 'contains'].includes(node.fn))
    return Math.ceil(ITEM_COST * first) * Math.ceil((chars ?? ITEM_CHARS * second) / 4)
  const isOfLists = node.fn === '_+_' && operands.some(({ k }) => k === 'list')
  return isOfLists ? 1 : ITEM_COST * Math.max(first, second)
}

function getSize(node: Node, scope: Scope): Size {
  const sizes = () => getChildren(node).map((each) => getSize(each, scope))
  switch (node.k) {
    case 'const':
      return 'string' in node.value ? { count: (1 + node.value.string.length) / ITEM_CHARS } : SMALL
    case 'ident':
      return (
        scope.names.get(node.name) ?? {
          count: node.name === 'request' ? REQUEST_ITEMS : scope.items,
        }
      )
    case 'select':
      return node.test ? SMALL : getPart(getSize(node.operand, scope))
    case 'list':
      return { count: node.elements.length, item: getLargest(sizes()) }
    case 'map':
    case 'struct':
      return { count: getChildren(node).length, item: getLargest(sizes()) }
    case 'fold':
      return node.accuInit.k === 'const'
        ? SMALL
        : { ...getSize(node.range, scope), item: undefined }
    case 'call':
      return node.fn === 'lists.range'
        ? getRangeSize(node.args[0], scope)
        : getResultSize(node.fn, sizes(), scope)
  }
}

/** Estimates the size of `lists.range(end)`, which is unbounded if `end` comes from the object. */
function getRangeSize(end: Node | undefined, { items }: Scope): Size {
  if (end?.k === 'const' && 'int' in end.value) return { count: Number(end.value.int) }
  return { count: end && isScalar(end) ? items : Number.MAX_SAFE_INTEGER }
}

function getResultSize(fn: string, operands: readonly Size[], { items }: Scope): Size {
  const [first = SMALL, ...others] = operands
  if (fn === 'size' || fn === 'type' || COMPARES.test(fn)) return SMALL
  // A loop over the keys of a map reads each of its values once.
  if (fn === '_[_]' || fn === '_[?_]') return others.find(({ loop }) => loop) ?? getPart(first)
  if (fn === '_?._') return getPart(first)
  if (fn === '_?_:_') return getLargest(others)
  if (fn === 'flatten') return { count: items }
  // Each character of a text may become an item of its own.
  if (fn === 'split' || fn === 'findAll')
    return { count: first.count * ITEM_CHARS, loop: first.loop, text: first }
  const largest = getLargest(operands)
  if (fn !== '_+_' || !operands.every(({ item }) => item)) return largest
  return { ...largest, count: operands.reduce((total, { count }) => total + count, 0) }
}

function getPart(size: Size): Size {
  return size.item ?? size.text ?? size
}

function getLargest(sizes: readonly Size[]): Size {
  const filled = sizes.filter(({ count }) => count > 0)
  if (filled.length === 0) return sizes[0] ?? SMALL
  const items = filled.flatMap(({ item }) => item ?? [])
  return {
    count: Math.max(...filled.map(({ count }) => count)),
    loop: filled.find(({ loop }) => loop)?.loop,
    item: items.length === filled.length ? getLargest(items) : undefined,
  }
}
