import { describe, test } from 'vitest'
import { FULL_ONLY } from './full.ts'

/** As in vitest's `each`, a row that is an array is the list of arguments. */
type Body<Row> = (...args: Row extends readonly unknown[] ? [...Row] : [Row]) => unknown
type Define = (name: string, options: object, body: never) => void

function withVariants(each: (rows: unknown[]) => Define) {
  return <Row extends [unknown] | object | string | number>(
    rows: readonly Row[],
    isMain: (row: Row, at: number, all: readonly Row[]) => boolean = (_, at) => at === 0,
  ) =>
    (name: string, body: Body<Row>, timeout?: number): void => {
      if (rows.length > 0 && !rows.some(isMain))
        throw new Error(`"${name}" has no main row: pick one, or mark the table FULL_ONLY`)
      for (const [at, row] of rows.entries())
        each([row])(
          name,
          { ...(!isMain(row, at, rows) && FULL_ONLY), ...(timeout && { timeout }) },
          body as never,
        )
    }
}

/** Like `describe.each`, but only a full run includes more than the main rows. By default that is the first row. */
export const describeVariants = withVariants((rows) => describe.each(rows))

/** Likewise for `test.each`. */
export const testVariants = withVariants((rows) => test.each(rows))

/** Picks the first row for each outcome, such as an exit code. */
export function firstOfEach<Row>(getOutcome: (row: Row) => unknown) {
  return (row: Row, at: number, all: readonly Row[]): boolean =>
    all.findIndex((each) => getOutcome(each) === getOutcome(row)) === at
}

/** Picks the first row, and every `step`th after it. */
export function oneIn(step: number) {
  return (_: unknown, at: number): boolean => at % step === 0
}

/**
 * Picks the main rows of a table inside the table `outer`, for its row `current`. Each inner row then runs with one outer row, in turn, and
 * not with all of them. With a `step` of 3, only every third inner row runs.
 */
export function pairWith<Outer>(outer: readonly Outer[], current: Outer, step = 1) {
  return (_: unknown, at: number): boolean =>
    at % step === 0 && outer[(at / step) % outer.length] === current
}
