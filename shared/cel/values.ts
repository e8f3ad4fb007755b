import { JsonDouble } from '../json.ts'
import { runeCount } from './code-points.ts'
import type { CelFault } from './fault.ts'

/**
 * A CEL value. Plain JSON is a CEL value as it is, so nothing is copied on the way in:
 *
 * | CEL | here | |---|---| | int | a safe integer `number`, or a `bigint` outside ±(2^53 - 1) | |
 * double | any other `number`, or a JsonDouble when the value is a safe integer (`1.0`, `-0.0`) | |
 * uint, timestamp, duration, type, optional, opaque | the classes below | | bytes | `Uint8Array` |
 * | list | an array | | map | a plain object (string keys) or a CelMap |
 *
 * Int arithmetic on numbers is exact: a sum, difference or product of safe integers whose rounded
 * double is itself a safe integer was not rounded, and everything else goes through bigint.
 */
export type CelValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | JsonDouble
  | CelObject
  | CelValue[]
  | { [key: string]: CelValue }

/** The result of a step. Errors are returned as values, not thrown. */
export type CelResult = CelValue | CelError

/** The base class of CEL values that have no JSON or built-in JavaScript representation. */
export abstract class CelObject {
  /** The name `type()` gives. */
  abstract readonly type: string
}

/** An evaluation error. `&&`, `||`, `?:` and macros decide whether it becomes the result. */
export class CelError {
  readonly message: string
  readonly fault: CelFault | undefined
  /** The arguments of a call that no overload takes. */
  declare operands?: readonly CelValue[]
  /** The policy's variable whose error this one reports. */
  declare variable?: { name: string; error: ErrorParts }
  constructor(message: string, fault?: CelFault) {
    this.message = message
    this.fault = fault
  }
}

/** What a `CelError` and the result of a failed run have in common. */
export type ErrorParts = { message: string } & {
  [Name in 'fault' | 'operands' | 'variable']?: CelError[Name] | undefined
}

/** A uint, 0 … 2^64 - 1. */
export class Uint extends CelObject {
  readonly type = 'uint'
  readonly value: bigint
  constructor(value: bigint) {
    super()
    this.value = value
  }
}

/** A point in time: nanoseconds since the epoch, years 1 to 9999. */
export class Timestamp extends CelObject {
  readonly type = 'google.protobuf.Timestamp'
  readonly ns: bigint
  /** The UTC offset it was written with, in seconds. Affects only the conversion to a string. */
  readonly offset: number
  constructor(ns: bigint, offset = 0) {
    super()
    this.ns = ns
    this.offset = offset
  }
}

/** A length of time in nanoseconds, an int64. */
export class Duration extends CelObject {
  readonly type = 'google.protobuf.Duration'
  readonly ns: bigint
  constructor(ns: bigint) {
    super()
    this.ns = ns
  }
}

/** A type as a value: `int`, `list`, `net.IP`. */
export class TypeValue extends CelObject {
  readonly type = 'type'
  readonly name: string
  constructor(name: string) {
    super()
    this.name = name
  }
}

/** A value that may be absent; `value` is undefined when it is. */
export class Optional extends CelObject {
  readonly type = 'optional_type'
  readonly value: CelValue | undefined
  constructor(value: CelValue | undefined) {
    super()
    this.value = value
  }
}

/** `optional.none()`. */
export const NONE = new Optional(undefined)

/** A value that only its own library can inspect: an IP, a quantity, an attestor. */
export abstract class Opaque extends CelObject {
  /** The value's string form, used in host calls, JSON and messages. */
  abstract readonly key: string
  /** CEL equality with a value of the same `type`. */
  equals(other: Opaque): boolean {
    return this.key === other.key
  }
  /** False for a value the API server cannot have on the right of `==` outside lists and maps. */
  get comparable(): boolean {
    return true
  }
  /** What cel-go's cost model takes as its size. */
  get size(): number {
    return 1
  }
}

/** Concatenations of up to this many elements are copied; longer ones become a `Concat`. */
const MAX_COPIED = 64
/** The most elements a `Concat` is flattened to: more than any cost budget can traverse. */
const MAX_LIST = 10_000_000

/**
 * A lazy concatenation of two lists. `+` on lists costs 1 whatever their lengths, so it must not
 * copy. Iteration and indexing walk the halves; only `flat` copies, once.
 */
export class Concat extends CelObject {
  readonly type = 'list'
  readonly length: number
  readonly #left: CelList
  readonly #right: CelList
  #flat: CelValue[] | undefined

  constructor(left: CelList, right: CelList) {
    super()
    this.#left = left
    this.#right = right
    this.length = left.length + right.length
  }

  /** The element at an index, or undefined. */
  at(index: number): CelValue | undefined {
    let list: CelList = this
    let i = index
    while (list instanceof Concat) {
      if (list.#flat !== undefined) return list.#flat[i]
      const { length }: CelList = list.#left
      if (i < length) list = list.#left
      else {
        i -= length
        list = list.#right
      }
    }
    return list[i]
  }

  *[Symbol.iterator](): Generator<CelValue> {
    const waiting: CelList[] = [this]
    for (let list = waiting.pop(); list !== undefined; list = waiting.pop()) {
      if (list instanceof Concat && list.#flat === undefined) waiting.push(list.#right, list.#left)
      else yield* list instanceof Concat ? (list.#flat ?? []) : list
    }
  }

  /** All elements in one array. */
  flat(): CelValue[] {
    if (this.length > MAX_LIST)
      throw new RangeError(`a list of ${this.length} elements is too long`)
    this.#flat ??= Array.from(this)
    return this.#flat
  }
}

export type CelList = CelValue[] | Concat

export function isList(value: CelResult): value is CelList {
  return Array.isArray(value) || value instanceof Concat
}

/** The elements of a list in one array; undefined when the value is no list. */
export function getElements(value: CelResult): CelValue[] | undefined {
  if (Array.isArray(value)) return value
  return value instanceof Concat ? value.flat() : undefined
}

/** `a + b` on lists. */
export function concatLists(a: CelList, b: CelList): CelList {
  if (a.length === 0) return b
  if (b.length === 0) return a
  return a.length + b.length > MAX_COPIED ? new Concat(a, b) : [...a, ...b]
}

/** A message literal such as `JSONPatch{op: "add"}`: its type name and the fields that were set. */
export class Message extends CelObject {
  readonly type: string
  readonly fields: ReadonlyMap<string, CelValue>
  constructor(type: string, fields: ReadonlyMap<string, CelValue>) {
    super()
    this.type = type
    this.fields = fields
  }
}

type PlainKey = string | number | bigint | boolean

/** A map made by an expression: keys of any type, in order of insertion. */
export class CelMap extends CelObject {
  readonly type = 'map'
  readonly #plain = new Map<PlainKey, CelValue>()
  /**
   * Entries whose key a JavaScript Map cannot compare by CEL's rules: uint, double and the rest.
   */
  #other: Map<CelValue, [CelValue, CelValue]> | undefined

  get size(): number {
    return this.#plain.size + (this.#other?.size ?? 0)
  }

  /** The value under exactly this key, types included. */
  own(key: CelValue): CelValue | undefined {
    if (isPlainKey(key)) return this.#plain.get(key)
    return this.#other?.get(otherKey(key))?.[1]
  }

  /** CEL's map lookup: a numeric key also matches an int or uint key of the same value. */
  find(key: CelValue): CelValue | undefined {
    const found = this.own(key)
    if (found !== undefined || this.size === 0) return found
    for (const alias of numericAliases(key)) {
      const value = this.own(alias)
      if (value !== undefined) return value
    }
    return undefined
  }

  set(key: CelValue, value: CelValue): void {
    if (isPlainKey(key)) this.#plain.set(key, value)
    else {
      this.#other ??= new Map()
      this.#other.set(otherKey(key), [key, value])
    }
  }

  delete(key: CelValue): void {
    if (isPlainKey(key)) this.#plain.delete(key)
    else this.#other?.delete(otherKey(key))
  }

  *entries(): Generator<[CelValue, CelValue]> {
    yield* this.#plain
    if (this.#other !== undefined) yield* this.#other.values()
  }
}

function isPlainKey(key: CelValue): key is PlainKey {
  return (
    typeof key === 'string' ||
    typeof key === 'boolean' ||
    typeof key === 'bigint' ||
    (typeof key === 'number' && Number.isSafeInteger(key))
  )
}

/** As in cel-go, a list, map, optional or message is the same key only as itself. */
function otherKey(key: CelValue): CelValue {
  if (isDouble(key)) return toNumber(key)
  if (key instanceof Uint8Array) return `${key}`
  const isComposite = isList(key) || isMap(key) || key instanceof Optional || key instanceof Message
  return isComposite ? key : `${typeName(key)} ${debugText(key)}`
}

/** A map lookup also tries a double as int and uint, an int as uint, and a uint as int. */
function numericAliases(key: CelValue): CelValue[] {
  if (key instanceof Uint) return key.value <= INT_MAX ? [normalInt(key.value)] : []
  if (isInt(key)) return key >= 0 ? [new Uint(BigInt(key))] : []
  if (!isDouble(key)) return []
  const value = toNumber(key)
  if (!Number.isInteger(value)) return []
  const out: CelValue[] = []
  const exact = BigInt(value)
  if (exact >= INT_MIN && exact <= INT_MAX) out.push(normalInt(exact))
  if (exact >= 0n && exact <= UINT_MAX) out.push(new Uint(exact))
  return out
}

export const INT_MIN = -(2n ** 63n)
export const INT_MAX = 2n ** 63n - 1n
export const UINT_MAX = 2n ** 64n - 1n

/** The canonical representation of an in-range int: a number if it is safe, else a bigint. */
export function normalInt(value: bigint): number | bigint {
  const narrow = Number(value)
  return Number.isSafeInteger(narrow) ? narrow : value
}

/** The canonical representation of a double: boxed if it would otherwise read as an int. */
export function double(value: number): number | JsonDouble {
  return Number.isSafeInteger(value) ? new JsonDouble(value) : value
}

export function isInt(value: CelValue): value is number | bigint {
  return typeof value === 'number' ? Number.isSafeInteger(value) : typeof value === 'bigint'
}

export function isDouble(value: CelValue): value is number | JsonDouble {
  return typeof value === 'number' ? !Number.isSafeInteger(value) : value instanceof JsonDouble
}

/** The JavaScript number of a double. */
export function toNumber(value: number | JsonDouble): number {
  return typeof value === 'number' ? value : value.value
}

/** True for a map that came as JSON: a plain object and nothing else. */
export function isPlainMap(value: unknown): value is { [key: string]: CelValue } {
  if (typeof value !== 'object' || value === null) return false
  const prototype = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

/** True for any map. */
export function isMap(value: CelValue): value is CelMap | { [key: string]: CelValue } {
  return value instanceof CelMap || isPlainMap(value)
}

/** Reads an own property, so that `__proto__` and `constructor` are ordinary keys. */
export function ownField(map: { [key: string]: CelValue }, key: string): CelValue | undefined {
  const value = map[key]
  return value !== undefined && Object.hasOwn(map, key) ? value : undefined
}

/** The value under a key, or undefined. A key that is not a string is in no JSON map. */
export function mapFind(
  map: CelMap | { [key: string]: CelValue },
  key: CelValue,
): CelValue | undefined {
  if (map instanceof CelMap) return map.find(key)
  return typeof key === 'string' ? ownField(map, key) : undefined
}

/** Number of entries of a map. */
export function mapSize(map: CelMap | { [key: string]: CelValue }): number {
  return map instanceof CelMap ? map.size : Object.keys(map).length
}

/** The entries of a map, in its own order. */
export function mapEntries(
  map: CelMap | { [key: string]: CelValue },
): Iterable<[CelValue, CelValue]> {
  return map instanceof CelMap ? map.entries() : Object.entries(map)
}

/** The name `type()` gives: `int`, `list`, `google.protobuf.Timestamp`, `net.IP`. */
export function typeName(value: CelResult): string {
  switch (typeof value) {
    case 'string':
      return 'string'
    case 'boolean':
      return 'bool'
    case 'number':
      return Number.isSafeInteger(value) ? 'int' : 'double'
    case 'bigint':
      return 'int'
    default:
      return objectTypeName(value)
  }
}

function objectTypeName(value: CelResult): string {
  if (value === null) return 'null_type'
  if (Array.isArray(value)) return 'list'
  if (value instanceof CelObject) return value.type
  if (value instanceof CelError) return 'error'
  if (value instanceof Uint8Array) return 'bytes'
  if (value instanceof JsonDouble) return 'double'
  return 'map'
}

/** cel-go's size for costs: code points, bytes, entries, an optional's content, or else 1. */
export function getSize(value: CelResult): number {
  if (typeof value === 'string') return runeCount(value)
  if (isList(value)) return value.length
  if (value instanceof CelMap) return value.size
  if (value instanceof Opaque) return value.size
  if (value instanceof Uint8Array) return value.length
  if (value instanceof Optional) return value.value === undefined ? 1 : getSize(value.value)
  return isPlainMap(value) ? Object.keys(value).length : 1
}

/** Order of two byte strings: -1, 0 or 1. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0)
    if (difference !== 0) return difference < 0 ? -1 : 1
  }
  return Math.sign(a.length - b.length)
}

/** A short rendering of a value for error messages, not meant to be parsed. */
export function debugText(value: CelResult): string {
  if (typeof value === 'string') return value
  if (value === null) return 'null'
  if (value instanceof Uint) return String(value.value)
  if (value instanceof JsonDouble) return String(value.value)
  if (value instanceof Opaque) return value.key
  if (value instanceof TypeValue) return value.name
  if (value instanceof Timestamp || value instanceof Duration) return String(value.ns)
  return typeof value === 'object' ? typeName(value) : String(value)
}
