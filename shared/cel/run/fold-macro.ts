import { CelError, CelMap, type CelResult, type CelValue, isMap } from '../values.ts'
import { iterate, type Loop } from './fold.ts'
import { type Frame, noSuchOverload, type Step } from './frame.ts'
import { insertEntry, insertMap } from './insert.ts'

/**
 * Specialised loops for the standard macros. They charge the same costs in the same order as the
 * general fold, but fill lists and maps in place instead of copying them on every iteration.
 */

/**
 * `all` (decided by false) and `exists` (decided by true). Each iteration is charged for the loop
 * condition, the accumulator and the predicate.
 */
export function quantifierStep(loop: Loop, predicate: Step, deciding: boolean): Step {
  // The condition reads the accumulator and tests it; that of `exists` negates it in between.
  const condition = deciding ? 3 : 2
  return (frame) => {
    const range = loop.range(frame)
    if (range instanceof CelError) return range
    let accu: CelResult = !deciding
    const error = iterate(frame, loop, range, () => {
      frame.spendUnits(condition)
      if (accu === deciding) return false
      frame.spend(1)
      const value = predicate(frame)
      if (value === deciding || (value !== !deciding && frame.options.guess?.())) accu = deciding
      else if (accu === !deciding && value !== accu) accu = asError(value)
      return true
    })
    if (error !== undefined) return error
    frame.spend(1)
    return accu
  }
}

function asError(value: CelResult): CelError {
  return value instanceof CelError ? value : noSuchOverload()
}

/** The options shared by the macros that build a list or map. */
interface Gathering {
  predicate: Step | undefined
  /** The cost of the empty accumulator, charged when it is first read. */
  initCost: number
  /**
   * Kubernetes 1.38: after an error no more elements are evaluated, and adding an error is free.
   */
  endsAtErrors: boolean
}

/**
 * Runs the loop with the accumulator outside the frame. An error returned by `add` replaces the
 * accumulator.
 */
function gather<T extends CelValue>(
  loop: Loop,
  { predicate, initCost, endsAtErrors }: Gathering,
  start: () => T,
  add: (frame: Frame, accu: T, error: CelError | undefined) => CelError | undefined,
): Step {
  return (frame) => {
    const range = loop.range(frame)
    if (range instanceof CelError) return range
    const accu = start()
    let error: CelError | undefined
    let unread = initCost > 0
    const read = () => {
      if (unread) frame.spend(initCost)
      unread = false
      frame.spend(1)
    }
    const unusable = iterate(frame, loop, range, () => {
      const chosen = predicate === undefined || predicate(frame)
      if (chosen === true) {
        read()
        if (!(error && endsAtErrors)) error = add(frame, accu, error) ?? error
      } else if (chosen !== false) {
        error = asError(chosen)
        unread = false
      } else if (unread) {
        frame.spend(initCost)
        unread = false
      }
      return true
    })
    if (unusable !== undefined) return unusable
    read()
    return error ?? accu
  }
}

/** The cost of an iteration's one-element list, and of appending it. */
export interface CollectCost {
  list: number
  add: number
}

/** `map` and `filter`, charged as if each iteration appended a one-element list. */
export function collectStep(
  loop: Loop,
  gathering: Gathering,
  element: Step,
  cost: CollectCost,
): Step {
  return gather<CelValue[]>(
    loop,
    gathering,
    () => [],
    (frame, accu, error) => {
      const value = element(frame)
      if (value instanceof CelError && gathering.endsAtErrors) return value
      frame.spend(cost.list)
      frame.spend(cost.add)
      if (value instanceof CelError) return error ?? value
      if (error === undefined) accu.push(value)
      return error
    },
  )
}

/**
 * `transformMap`: each iteration inserts one entry. An earlier error skips it, as it would stop the
 * variadic call.
 */
export function insertStep(loop: Loop, gathering: Gathering, key: Step, value: Step): Step {
  return gather(
    loop,
    gathering,
    () => new CelMap(),
    (frame, accu, error) => {
      if (error !== undefined) return error
      const k = key(frame)
      if (k instanceof CelError) return k
      const v = value(frame)
      if (v instanceof CelError && gathering.endsAtErrors) return v
      frame.spend(1)
      return v instanceof CelError ? v : insertEntry(accu, k, v)
    },
  )
}

/** `transformMapEntry`: each iteration inserts the entries of a map. */
export function insertAllStep(loop: Loop, gathering: Gathering, entries: Step): Step {
  return gather(
    loop,
    gathering,
    () => new CelMap(),
    (frame, accu, error) => {
      const added = entries(frame)
      if (added instanceof CelError && gathering.endsAtErrors) return added
      frame.spend(1)
      if (error !== undefined) return error
      if (added instanceof CelError) return added
      return isMap(added) ? insertMap(accu, added) : noSuchOverload('cel.@mapInsert')
    },
  )
}
