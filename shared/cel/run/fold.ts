import { CelError, CelMap, type CelValue, isList, isMap, typeName } from '../values.ts'
import type { Frame, Step } from './frame.ts'

/** The range of a comprehension, and the local slots of its iteration variables. */
export interface Loop {
  range: Step
  first: number
  second: number | undefined
}

/** The planned parts of a comprehension beyond its loop. */
export interface FoldParts {
  condition: Step
  step: Step
  result: Step
  /** Slot of the accumulator. */
  accu: number
}

/** A general comprehension. As in cel-go, the accumulator is initialised on first read. */
export function foldStep(loop: Loop, parts: FoldParts): Step {
  return (frame) => {
    const range = loop.range(frame)
    if (range instanceof CelError) return range
    const { locals } = frame
    locals[parts.accu] = undefined
    const error = iterate(frame, loop, range, () => {
      if (parts.condition(frame) === false) return false
      locals[parts.accu] = parts.step(frame)
      return true
    })
    return error ?? parts.result(frame)
  }
}

/** The step that reads an accumulator, initialising it on first use. */
export function accumulatorRead(slot: number, init: Step): Step {
  return (frame) => {
    const known = frame.locals[slot]
    if (known !== undefined) return known
    const made = init(frame)
    frame.locals[slot] = made
    return made
  }
}

/**
 * Binds the iteration variables and calls `body` for each element until it returns false. One
 * variable gets list elements or map keys; two get index and element, or key and value. Returns an
 * error if the range is not iterable.
 */
export function iterate(
  frame: Frame,
  { first, second }: Loop,
  range: CelValue,
  body: () => boolean,
): CelError | undefined {
  const { locals } = frame
  if (second !== undefined) return iterateTwo(frame, first, second, range, body)
  const elements = isList(range) ? range : isMap(range) ? getKeys(frame, range) : undefined
  if (elements === undefined) return notIterable(typeName(range), 1)
  for (const element of elements) {
    locals[first] = element
    if (!body()) break
  }
  return undefined
}

/** cel-go's error for a comprehension over a value that is neither a list nor a map. */
export function notIterable(type: string, variables: 1 | 2): CelError {
  const message =
    variables === 1
      ? `got '${type}', expected iterable type`
      : `unsupported comprehension range type: ${type}`
  return new CelError(message, { kind: 'range', type, variables })
}

function* keysOfMap(map: CelMap): Generator<CelValue> {
  for (const [key] of map.entries()) yield key
}

function getKeys(frame: Frame, map: CelMap | { [key: string]: CelValue }): Iterable<CelValue> {
  return map instanceof CelMap ? keysOfMap(map) : frame.keysOf(map)
}

function* getEntries(
  frame: Frame,
  map: CelMap | { [key: string]: CelValue },
): Generator<[CelValue, CelValue]> {
  if (map instanceof CelMap) yield* map.entries()
  // `getKeys` lists own properties only.
  else for (const key of frame.keysOf(map)) yield [key, map[key] as CelValue]
}

function iterateTwo(
  frame: Frame,
  first: number,
  second: number,
  range: CelValue,
  body: () => boolean,
): CelError | undefined {
  const list = isList(range) ? numbered(range) : undefined
  const entries = list ?? (isMap(range) ? getEntries(frame, range) : undefined)
  if (entries === undefined) return notIterable(typeName(range), 2)
  const { locals } = frame
  for (const [key, value] of entries) {
    locals[first] = key
    locals[second] = value
    if (!body()) break
  }
  return undefined
}

function* numbered(list: Iterable<CelValue>): Generator<[number, CelValue]> {
  let index = 0
  for (const element of list) yield [index++, element]
}
