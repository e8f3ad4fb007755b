import { describe, expect, test } from 'vitest'
import { generate, type Kind } from '#test/generator/generate.ts'
import { examine } from '#test/generator/invariants.ts'
import { PROFILES, settingOf } from '#test/generator/settings.ts'
import { SEED, scale } from '#test/runner/random.ts'

/**
 * Random expressions from a seed: whatever they are, compiling and running them keeps every invariant of
 * `test/generator/invariants.ts` (printed they parse to the same tree, reloaded they give the same value at the same cost, …).
 */
const RUNS: readonly [Kind, number][] = [
  ['sound', 500],
  ['flawed', 300],
  ['damaged', 700],
]

describe.each(PROFILES)('in the %s profile', (profile) => {
  test.each(RUNS)('%s expressions keep every invariant', async (kind, count) => {
    const broken: unknown[] = []
    const phases = new Set<string>()
    for await (const each of generate(profile, kind, SEED, scale(count, count / 2))) {
      phases.add(each.phase)
      if (each.broken.length > 0) broken.push(each)
    }
    expect(broken).toEqual([])
    // A generator that writes only one kind of expression would prove little.
    expect(phases.size).toBeGreaterThanOrEqual(3)
  })
})

test.each([
  ['(false ? dyn(7) : optional.of(2u)).orValue(1)', 'int'],
  ["[(true ? optional.of(1).optMap(v, 'a') : object[0]).value(), 1u]", 'list(uint)'],
  ['optional.of([dyn(optional.of(1))].unwrapOpt()).orValue([2u])', 'list(uint)'],
])('a dynamic operand lets the context decide the type of %s', async (source, type) => {
  const examined = examine(source, await settingOf('kubernetes'))
  expect(examined).toMatchObject({ phase: 'ok', type, broken: [] })
})

test('the same seed gives the same expressions', async () => {
  const twice = await Promise.all(
    [1, 2].map(async () => {
      const sources: string[] = []
      for await (const { source } of generate('spec', 'sound', 7, 20)) sources.push(source)
      return sources
    }),
  )
  expect(twice[0]).toEqual(twice[1])
})
