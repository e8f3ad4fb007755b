import type { JsonDouble } from '../../json.ts'
import {
  type CelMap,
  type CelResult,
  type CelValue,
  Concat,
  Duration,
  isDouble,
  isInt,
  isMap,
  Optional,
  Timestamp,
  Uint,
} from '../values.ts'
import type { Frame } from './frame.ts'

/**
 * The run-time type check of an argument. As in cel-go, only the first entry of a list or map is
 * checked.
 */
export type Guard<T extends CelValue = CelValue> = (value: CelValue) => value is T

/** One overload of a function as the planner needs it. */
export interface Implementation {
  /** Function name, the same for all overloads of one function. */
  readonly fn: string
  /** One guard for each parameter; undefined accepts any arguments. */
  readonly args: readonly Guard[] | undefined
  /**
   * Receives the arguments, which have passed their guards and are never errors, then the frame.
   */
  readonly call: (...args: never[]) => CelResult
  /** cel-go binds it as variadic: it stops at the first error argument, at no extra cost. */
  readonly variadic?: true
  /** cel-go binds all overloads as one function, so every argument is always evaluated. */
  readonly singleton?: true
  /** Index of the argument that is a pattern for the regex engine. */
  readonly regex?: number
  /** A constant pattern is compiled when the program is planned, and a bad one refused there. */
  readonly eager?: true
}

/**
 * Implementations by overload id. The id ties together the parts of a CEL function:
 * - compile/declare/ declares its signature, and compile/profiles.ts adds it to profiles;
 * - library/ implements it, and lists it in core.ts or extended.ts;
 * - run/cost/ prices it, if it costs anything but 1.
 *
 * Operators and `size` are in no library (see `isBuiltIn`); macros are in compile/parse/macros.ts.
 */
export type Library = Readonly<Record<string, Implementation>>

type V = CelValue
interface Options {
  variadic?: true
  singleton?: true
}

/** An Implementation whose parameters have the types its guards establish. */
export function overload(
  fn: string,
  args: readonly [],
  call: (frame: Frame) => CelResult,
  options?: Options,
): Implementation
export function overload<A extends V>(
  fn: string,
  args: readonly [Guard<A>],
  call: (a: A, frame: Frame) => CelResult,
  options?: Options,
): Implementation
export function overload<A extends V, B extends V>(
  fn: string,
  args: readonly [Guard<A>, Guard<B>],
  call: (a: A, b: B, frame: Frame) => CelResult,
  options?: Options,
): Implementation
export function overload<A extends V, B extends V, C extends V>(
  fn: string,
  args: readonly [Guard<A>, Guard<B>, Guard<C>],
  call: (a: A, b: B, c: C, frame: Frame) => CelResult,
  options?: Options,
): Implementation
export function overload<A extends V, B extends V, C extends V, D extends V>(
  fn: string,
  args: readonly [Guard<A>, Guard<B>, Guard<C>, Guard<D>],
  call: (a: A, b: B, c: C, d: D, frame: Frame) => CelResult,
  options?: Options,
): Implementation
export function overload(
  fn: string,
  args: readonly Guard[],
  call: Implementation['call'],
  options: Options = {},
): Implementation {
  return { fn, args, call, ...options }
}

/** An Implementation with a pattern as its second argument: the function receives it compiled. */
export function regexOverload(
  fn: string,
  args: readonly Guard[],
  call: (...values: never[]) => CelResult,
  options: { eager?: true } = {},
): Implementation {
  return { fn, args, call, regex: 1, ...options }
}

/** Runs an implementation whose guards the arguments have passed. */
export function invoke(impl: Implementation, args: readonly CelValue[], frame: Frame): CelResult {
  // The guards have established the parameter types.
  const call = impl.call as (...args: readonly (CelValue | Frame)[]) => CelResult
  return call(...args, frame)
}

/**
 * Calls an implementation, flattening `Concat` arguments if its guards need arrays. Undefined when
 * the guards reject the arguments.
 */
export function callWith(
  impl: Implementation,
  args: readonly CelValue[],
  frame: Frame,
): CelResult | undefined {
  if (accepts(impl, args)) return invoke(impl, args, frame)
  if (!args.some((arg) => arg instanceof Concat)) return undefined
  const settled = args.map((arg) => (arg instanceof Concat ? arg.flat() : arg))
  return accepts(impl, settled) ? invoke(impl, settled, frame) : undefined
}

/** True when every guard takes its argument. */
export function accepts(impl: Implementation, args: readonly CelValue[]): boolean {
  const guards = impl.args
  if (guards === undefined) return true
  if (guards.length !== args.length) return false
  for (let i = 0; i < args.length; i++) {
    // Both have the same length.
    if (!(guards[i] as Guard)(args[i] as CelValue)) return false
  }
  return true
}

export const any = (v: CelValue): v is CelValue => v !== undefined
export const bool = (v: CelValue): v is boolean => typeof v === 'boolean'
export const int: Guard<number | bigint> = isInt
export const uint = (v: CelValue): v is Uint => v instanceof Uint
export const double: Guard<number | JsonDouble> = isDouble
export const string = (v: CelValue): v is string => typeof v === 'string'
export const bytes = (v: CelValue): v is Uint8Array => v instanceof Uint8Array
export const timestamp = (v: CelValue): v is Timestamp => v instanceof Timestamp
export const duration = (v: CelValue): v is Duration => v instanceof Duration
export const optional = (v: CelValue): v is Optional => v instanceof Optional
export const list = (v: CelValue): v is CelValue[] => Array.isArray(v)
export const map: Guard<CelMap | { [key: string]: CelValue }> = isMap

/** A list whose first element passes, or an empty one. */
export function listOf<T extends CelValue>(element: Guard<T>): Guard<T[]> {
  return (v): v is T[] => Array.isArray(v) && (v.length === 0 || element(v[0] as CelValue))
}

/** A value of one opaque class. */
export function instance<T extends CelValue>(
  // Only its identity as a class matters here.
  kind: abstract new (...args: never[]) => T,
): Guard<T> {
  return (v): v is T => v instanceof kind
}
