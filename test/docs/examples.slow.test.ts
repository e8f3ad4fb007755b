import { generateKeyPairSync } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { helpTexts } from './help.ts'
import { blocksOf, commandsOf, isProjectFile, PAGES, readPage } from './pages.ts'
import { exampleProject } from './project.ts'

const pages = PAGES.map((page) => ({ page, blocks: blocksOf(readPage(page)) }))

test.each(pages.filter(({ blocks }) => blocks.some(isProjectFile)))(
  'the policies and configs of $page pass lint',
  async ({ blocks }) => {
    const folder = await mkdtemp(path.join(tmpdir(), 'countersign-docs-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    const project = await exampleProject(folder)
    // The page on policy bundles makes this file with openssl.
    const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    await writeFile(
      path.join(folder, 'policies.pub'),
      publicKey.export({ type: 'spki', format: 'pem' }),
    )
    for (const block of blocks.filter(isProjectFile)) {
      await project.save(block)
      const { code, out, err } = await countersign(['lint', '--config', project.config])
      expect(code, `${block.heading}: ${out}${err}`).toBe(0)
    }
  },
)

test('examples use only commands and flags that exist, also those that need a cloud', async () => {
  const [main, ...helps] = await helpTexts()
  const commands = pages
    .flatMap(({ blocks }) => blocks.flatMap(commandsOf))
    .filter((command) => command.startsWith('countersign '))
  const flagsOf = (text: string): string[] => text.match(/(?<= )--?[a-z][a-z-]*/g) ?? []
  const unknown = commands.filter((command) => {
    const [, help] = command.startsWith('countersign --')
      ? main!
      : (helps.findLast(([name]) => `${command} `.startsWith(`${name} `)) ?? [])
    return help === undefined || flagsOf(command).some((flag) => !flagsOf(help).includes(flag))
  })
  expect(commands).not.toEqual([])
  expect(unknown).toEqual([])
})

test.each([
  ['1 file (a.yaml)', '1 file (a.yaml)\n', true],
  ['…denied: …', 'Warning\nError: denied: nginx', true],
  ['1 file', '11 files', false],
  ['a.c', 'abc', false],
])('shown output %j matching %j is %s', (shown, printed, matches) => {
  const [block] = blocksOf(['```sh', 'ls', '```', '', '```text', shown, '```'].join('\n'))
  expect(block?.output?.test(printed)).toBe(matches)
})
