import { expect } from 'vitest'

/** Counts how often the draws of a test reach each of its cases. */
export function createTally<const Case extends string>(cases: readonly Case[]) {
  const counts = new Map(cases.map((each) => [each, 0]))
  return {
    /** Counts the cases that are true. */
    add(reached: Partial<Record<Case, boolean | undefined>>): void {
      for (const each of cases) if (reached[each]) counts.set(each, counts.get(each)! + 1)
    },
    /** A case that no draw has reached was not tested. */
    expectAllReached(): void {
      const missed = cases.filter((each) => counts.get(each) === 0)
      expect(missed, 'the cases that no draw has reached').toEqual([])
    },
  }
}
