import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import type { LayoutResult } from '#shared/signature/layouts/examine.ts'
import { LAYOUT_HEAD_START_MS, LayoutHints } from '#shared/signature/verify.ts'
import { admit, createWorld, podWith, policyText, type World } from '#test/fakes/world.ts'

let world: World
beforeAll(async () => {
  world = await createWorld()
})
afterAll(() => world.close())
afterEach(() => vi.useRealTimers())

test.each([
  ['tag', 'dsse', 'release', true],
  ['dsse', 'tag', 'release', true],
  ['tag', 'dsse', 'other', false],
  ['dsse', 'tag', 'other', false],
] as const)(
  'after a good %s signature, a %s one by %s is admitted: %s',
  async (was, is, by, allowed) => {
    const engine = await world.engine([policyText(world.keys)])
    const first = await world.push(`first-${was}-${by}`, ['release'], was)
    const next = await world.push(`next-${is}-${by}`, [by], is)
    expect((await admit(engine, podWith([first.tagged]))).validated.allowed).toBe(true)
    expect((await admit(engine, podWith([next.tagged]))).validated.allowed).toBe(allowed)
  },
)

type Found = 'good' | 'none' | 'stalls'

/** Starts a search, and tells which places it has asked. */
function search(hints: LayoutHints, signer: string, found: Record<'tag' | 'bundle', Found>) {
  const asked: string[] = []
  const layout = (source: 'tag' | 'bundle') => () =>
    new Promise<LayoutResult>((resolve) => {
      asked.push(source)
      const result = { source, candidates: [], omitted: [], others: [] }
      if (found[source] === 'good') resolve({ ...result, signer })
      if (found[source] === 'none') resolve(result)
    })
  return { asked, results: hints.search(signer, { tag: layout('tag'), bundle: layout('bundle') }) }
}

test.each<[string, string, Found, Found, number, string[]]>([
  ['only the usual layout if it has a valid signature', 'a', 'none', 'good', 0, ['bundle']],
  ['the other layout at once if the usual one has none', 'a', 'good', 'none', 0, ['bundle', 'tag']],
  [
    'the other layout later if the usual one stalls',
    'a',
    'good',
    'stalls',
    LAYOUT_HEAD_START_MS,
    ['bundle', 'tag'],
  ],
  ['both layouts at once for another signer', 'b', 'stalls', 'good', 0, ['tag', 'bundle']],
])('a search reads %s', async (_, signer, tag, bundle, ms, expected) => {
  vi.useFakeTimers()
  const hints = new LayoutHints()
  await search(hints, 'a', { tag: 'none', bundle: 'good' }).results
  const { asked, results } = search(hints, signer, { tag, bundle })
  vi.advanceTimersByTime(ms)
  expect((await results).map((result) => result.signer)).toContain(signer)
  vi.runAllTimers()
  expect(asked).toEqual(expected)
})
