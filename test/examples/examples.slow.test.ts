import { readdirSync } from 'node:fs'
import path from 'node:path'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { blocksOf, ROOT, readPage } from '#test/docs/pages.ts'

const startFolder = process.cwd()

afterEach(() => {
  process.chdir(startFolder)
  vi.useRealTimers()
})

describe.each(readdirSync(path.join(ROOT, 'examples')))('examples/%s', (name) => {
  const folder = path.join(ROOT, 'examples', name)
  const blocks = blocksOf(readPage(`examples/${name}/README.md`)).filter(({ output }) => output)

  test.each([0, 10])(
    'denies one image and admits the other as its README shows, %i years from now',
    async (years) => {
      vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + years * 365 * 86_400_000 })
      process.chdir(folder)
      const codes: number[] = []
      for (const { text, output } of blocks) {
        const { code, out } = await countersign(text.trim().split(' ').slice(1))
        expect(out).toMatch(output!)
        codes.push(code)
      }
      expect(codes).toEqual([1, 0])
      const { findings } = JSON.parse((await countersign(['lint', '-o', 'json'])).out)
      expect(findings).toEqual([])
    },
  )

  test('lint notes only its endpoint and what Kyverno ignores', async () => {
    process.chdir(folder)
    const { code, out, err } = await countersign(['lint', '--strict'])
    const notes = `${out}${err}`.match(/^note: (?!Kyverno would ignore).*/gm)
    expect([code, notes]).toEqual([0, [expect.stringMatching(/endpoint: .* is a placeholder/)]])
  })
})

test("the guide on mutations shows the example's policy, and what its commands print", async () => {
  process.chdir(path.join(ROOT, 'examples/cache'))
  const [policy, ...blocks] = blocksOf(readPage('docs/guides/mutating.md'))
  expect(policy?.text).toBe(readPage('examples/cache/policies/use-cache.yaml'))
  for (const { text, output } of blocks.slice(0, 2))
    expect((await countersign(text.trim().split(' ').slice(1))).out).toMatch(output!)
})
