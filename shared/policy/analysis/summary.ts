import { type Group, isSingle, oneOf, product } from './groups.ts'

/** How a value moves from the approximate input to the real one. */
export type Direction = 'constant' | 'increasing' | 'decreasing' | 'unknown'

/**
 * When an expression can be an error, from best to worst: never; on both inputs or on neither;
 * on the real input only if on the approximation too; even on the real input alone.
 */
export const FAILS = { never: 0, alike: 1, visibly: 2, unseen: 3 } as const

/** Static knowledge about the value of an expression. */
export interface Summary {
  /** For a list or an optional: whether it gains or loses items, not how the items move. */
  direction: Direction
  /** One of `FAILS`. */
  fails: number
  group?: Group
  /** The fields that it reads and the approximate input lacks. */
  missing: readonly string[]
  /** Fields that the real input may lack, and without which it is an error. */
  assumes: readonly string[]
  /** Guards: without a field in `ifTrue` it is false or an empty optional, and the reverse. */
  proves?: { ifTrue?: Names; ifFalse?: Names } | undefined
  /** Set where the type is certain, which rules out type errors. */
  type?: 'bool' | 'string' | 'list' | 'map' | undefined
  /** The bounds of an integer. */
  range?: readonly [min: number, max: number] | undefined
  /** Without a `type`, a value of this shape or else an arbitrary constant. */
  shape?: 'list' | 'optional' | Struct | undefined
  /** Any one of its items. A struct has one only if the approximate input has all of its fields. */
  item?: Summary | undefined
  /** Whether an item is present depends on no other group than the item itself does. */
  isPerItem?: boolean
  /** Marks the few expressions that some form treats specially. */
  is?: Mark | undefined
  /** The value of a string literal. */
  text?: string | undefined
}

type Names = readonly string[] | undefined

/** A literal, an optional that always has a value, or a test for a sparse map or a key of one. */
export type Mark = `${boolean | null}` | 'empty' | 'present' | `${'has' | 'no'}-${'map' | 'key'}`

/** A part of the input whose fields are known by name. */
export interface Struct {
  /** As expressions spell it. */
  name: string
  /** The field as an optional, or undefined if the approximate input does not have it. */
  field(name: string): Summary | undefined
  /** A map that the real input may lack, or have with other keys as well. */
  isSparse?: true
}

/** The same value on both inputs, and never an error. */
export const CONSTANT: Summary = { direction: 'constant', fails: 0, missing: [], assumes: [] }

/** The same on both inputs, but possibly an error. */
export const FALLIBLE: Summary = { ...CONSTANT, fails: FAILS.alike }

/** The direction of a value that follows both. */
function join(a: Direction, b: Direction): Direction {
  if (a === 'constant' || a === b) return b
  return b === 'constant' ? a : 'unknown'
}

/** The value under the reverse order. */
export function reversed(value: Summary): Summary {
  if (value.direction === 'increasing') return { ...value, direction: 'decreasing' }
  return value.direction === 'decreasing' ? { ...value, direction: 'increasing' } : value
}

/** A monotone function of the operands. `own` adds to their errors and needs and overrides the rest. */
export function derive(operands: readonly Summary[], own: Partial<Summary> = {}): Summary {
  const all = [...operands, { ...CONSTANT, ...own }]
  const direction = own.direction ?? all.map((each) => each.direction).reduce(join)
  const fails = Math.max(...new Set(all.map((each) => each.fails)))
  const failsVary = fails === FAILS.alike && direction !== 'constant'
  return {
    group: all.map((each) => each.group).reduce(product),
    ...own,
    direction,
    fails: failsVary ? FAILS.visibly : fails,
    missing: [...new Set(all.flatMap((each) => each.missing))],
    assumes: [...new Set(all.flatMap((each) => each.assumes))],
  }
}

/** The value with the errors and needs of an operand that is evaluated for it. */
export function after({ fails, missing, assumes }: Summary, value: Summary): Summary {
  return { ...value, ...derive([value], { fails, missing, assumes }) }
}

/** The errors that an operation adds to those of its operands. */
export function failsUnless(isTotal: boolean): number {
  return isTotal ? FAILS.never : FAILS.alike
}

/** An operand whose error is not absorbed: if only the real input has one, nothing is known. */
export function strict(value: Summary): Summary {
  return value.fails === FAILS.unseen ? { ...value, direction: 'unknown' } : value
}

/** The struct that the value is, if any. */
export function structOf(value: Summary | undefined): Struct | undefined {
  return typeof value?.shape === 'object' ? value.shape : undefined
}

/** An arbitrary function: it reads its operands entirely, and is constant only if they all are. */
export function opaque(operands: readonly Summary[], fails: number = FAILS.alike): Summary {
  const result = derive(operands.map(entire), { fails })
  if (result.direction === 'constant') return result
  const group = result.group === 'each' ? 'joint' : result.group
  return { ...result, direction: 'unknown', group }
}

function entire(value: Summary): Summary {
  if (value.item !== undefined) return derive([value, entire(value.item)])
  const struct = structOf(value)
  return derive([value], struct && { missing: [`${struct.name} as a whole`] })
}

/** True where the value, items included, is the same on both inputs. */
export function isConstant(value: Summary): boolean {
  const { direction, missing } = entire({ ...value, missing: [] })
  return direction === 'constant' && missing.length === 0
}

/** Whether `isPerItem` holds, be it by the flag or by the groups. */
export function isPerItem({ isPerItem = false, group, item }: Summary): boolean {
  return isPerItem || group === undefined || (isSingle(group) && group === item?.group)
}

/** One of two values, and the same one on both inputs. */
export function choice(a: Summary, b: Summary): Summary {
  const isAlike = a.shape === b.shape
  // The result has the shape of the first, so the one that says less goes second.
  const saysLess = isAlike
    ? a.is === 'empty' && b.is !== 'empty'
    : isConstant(a) && (a.shape === undefined || !isConstant(b))
  if (saysLess) return choice(b, a)
  if (!isAlike && !isConstant(b)) return opaque([a, b])
  const other = (isAlike && b.item) || CONSTANT
  const item = a.item && b.is !== 'empty' ? choice(a.item, other) : a.item
  return derive([a, b], {
    group: oneOf(a.group, b.group),
    missing: item?.missing ?? [],
    type: isAlike && a.type === b.type ? a.type : undefined,
    range: a.range &&
      b.range && [Math.min(a.range[0], b.range[0]), Math.max(a.range[1], b.range[1])],
    shape: a.shape,
    item,
    isPerItem: isPerItem(a) && isPerItem(b),
  })
}

/** True where the value is constant or moves in this direction only, and its items do not move. */
export function isMonotone({ direction, item = CONSTANT }: Summary, allowed: Direction): boolean {
  return join(direction, allowed) === allowed && entire(item).direction === 'constant'
}

/** `[value]` or `optional.of(value)`. The errors and needs of an item are those of its container. */
export function wrap(shape: 'list' | 'optional', value: Summary): Summary {
  const { is, text, proves, ...rest } = value
  const item = { ...rest, ...CONSTANT, direction: value.direction }
  const direction = value.direction === 'unknown' && value.fails ? 'unknown' : 'constant'
  const type = shape === 'list' ? shape : undefined
  return after(value, { ...CONSTANT, direction, shape, type, item })
}
