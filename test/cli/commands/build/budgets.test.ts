import { describe, expect, test } from 'vitest'
import { compare, type Timings } from '#cli/commands/build/budgets.ts'
import { compareCel } from '#cli/commands/build/cel-sizes.ts'
import type { BundleReport } from '#cli/common/build/functions.ts'

describe('compare', () => {
  const fits: BundleReport = {
    name: 'lambda/validate',
    entry: 'x',
    deploymentBytes: 1000,
    eagerBytes: 150_000,
    aheadBytes: 20_000,
    ownBytes: 1e6,
    totalBytes: 2e6,
  }

  test.each<[BundleReport & Timings, string[]]>([
    [fits, []],
    [{ ...fits, loadMs: 999, firstAnswerMs: 85 }, []],
    [{ ...fits, eagerBytes: 270_000 }, []],
    [{ ...fits, eagerBytes: 301_000 }, ['321 KB loaded at the start, at most 320 KB']],
    [{ ...fits, aheadBytes: 171_000 }, ['321 KB loaded at the start, at most 320 KB']],
    [{ ...fits, firstAnswerMs: 85.04 }, ['85.0 ms to the first answer, at most 85 ms']],
    [
      { ...fits, name: 'lambda/mutate', eagerBytes: 418_001, firstAnswerMs: 180 },
      ['438 KB loaded at the start, at most 438 KB'],
    ],
    [{ ...fits, name: 'worker', totalBytes: 3_000_000 }, []],
    [{ ...fits, name: 'worker', totalBytes: 3_001_000 }, ['3001 KB in all, at most 3000 KB']],
  ])('%j is over budget by %j', (report, over) => {
    expect(compare(report).over).toEqual(over)
  })
})

describe('compareCel', () => {
  test.each<[Parameters<typeof compareCel>[0], string[]]>([
    [{ name: 'cel/core', bytes: 63_000, loadMs: 40 }, []],
    [{ name: 'cel/core', bytes: 64_000, loadMs: 1 }, ['64 KB, at most 63 KB']],
    [
      { name: 'cel/regex', bytes: 89_000, loadMs: 40.2 },
      ['89 KB, at most 88 KB', '40.2 ms to load, at most 40 ms'],
    ],
    [{ name: 'cel/all', bytes: 1_000_000, loadMs: 40 }, []],
  ])('%j is over budget by %j', (measured, over) => {
    expect(compareCel(measured).over).toEqual(over)
  })
})
