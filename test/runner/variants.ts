import { describe, test } from 'vitest'
import { FULL_ONLY } from './full.ts'

/** As in vitest's `each`, a row that is an array is the list of arguments. */
type Body<Row> = (...args: Row extends readonly unknown[] ? [...Row] : [Row]) => unknown
type Define = (name: string, options: object, body: never) => void

function withVariants(each: (rows: unknown[]) => Define) {
  return <Row extends [unknown] | object | string>(
    rows: readonly Row[],
    isMain = (_: Row, at: number): boolean => at === 0,
  ) =>
    (name: string, body: Body<Row>, timeout?: number): void => {
      if (rows.length > 0 && !rows.some(isMain))
        throw new Error(`"${name}" has no main row: pick one, or mark the table FULL_ONLY`)
      for (const [at, row] of rows.entries())
        each([row])(
          name,
          { ...(!isMain(row, at) && FULL_ONLY), ...(timeout && { timeout }) },
          body as never,
        )
    }
}

/** Like `describe.each`, but only a full run includes more than the main rows. By default that is the first row. */
export const describeVariants = withVariants((rows) => describe.each(rows))

/** Likewise for `test.each`. */
export const testVariants = withVariants((rows) => test.each(rows))

/**
 * Picks the main rows of a table inside the table `outer`, for its row `current`. Each inner row then runs with one outer row, in turn, and
 * not with all of them.
 */
export function pairWith<Outer>(outer: readonly Outer[], current: Outer) {
  return (_: unknown, at: number): boolean => outer[at % outer.length] === current
}
