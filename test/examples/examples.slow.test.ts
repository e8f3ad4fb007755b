import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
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
})

test("the README's policy admits what the release workflow signed, and nothing else", async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'countersign-readme-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync(path.join(ROOT, 'examples/keyless'), folder, { recursive: true })
  process.chdir(folder)
  const policy = parse(blocksOf(readPage('README.md')).find((b) => b.language === 'yaml')!.text)
  policy.spec.attestors[0].cosign.tuf = { mirror: 'https://tuf.example.com' }
  writeFileSync('policies/policy.yaml', JSON.stringify(policy))
  const simulate = (file: string) =>
    countersign(['simulate', '-f', file, '--registry', 'images', '--offline'])
  expect(await simulate('admitted.yaml')).toMatchObject({ code: 0 })
  const { code, out } = await simulate('denied.yaml')
  expect([code, out]).toEqual([1, expect.stringContaining('Policy release failed')])
})

test("the guide on mutations shows the example's policy, and what its commands print", async () => {
  process.chdir(path.join(ROOT, 'examples/cache'))
  const [policy, ...blocks] = blocksOf(readPage('docs/guides/mutating.md'))
  expect(policy?.text).toBe(readPage('examples/cache/policies/use-cache.yaml'))
  for (const { text, output } of blocks.slice(0, 2))
    expect((await countersign(text.trim().split(' ').slice(1))).out).toMatch(output!)
})
