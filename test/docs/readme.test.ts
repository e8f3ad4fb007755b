import { expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { blocksOf, blockUnder, readPage } from './pages.ts'

const readme = readPage('README.md')
const STAGING = 'Protect a staging cluster'

const textsUnder = (page: string, heading: string, language: string) =>
  blocksOf(page)
    .filter((block) => block.heading === heading && block.language === language)
    .map(({ text }) => text)

test("the README shows the guide's output of status, which the cluster suite compares", () => {
  expect(textsUnder(readme, STAGING, 'text')).toEqual([
    expect.stringMatching(
      blockUnder(readPage('docs/guides/status.md'), 'Ask all clusters').output!,
    ),
  ])
})

test("the README shows the Terraform guide's backend", () => {
  const [backend] = textsUnder(readPage('docs/guides/terraform.md'), 'Add a backend', 'hcl')
  expect(textsUnder(readme, STAGING, 'hcl')).toEqual([backend])
})

test('the README and --help show the same commands from init to status', async () => {
  const { out } = await countersign(['--help'])
  const commands = textsUnder(readme, STAGING, 'sh').join('')
  expect(commands).toMatch(/^countersign init .*countersign status\n$/s)
  expect(out.replaceAll('  $ ', '')).toContain(commands)
})

test('the quick start leaves out nothing that its commands print', () => {
  const shown = /^### Quick start$.*?^## /ms.exec(readme)![0]
  // The scan shortens a digest itself.
  expect(shown.replace(/sha256:\w+…/g, '')).not.toContain('…')
})

test('each figure of the README stands in the section of the benchmarks that it links to', () => {
  const numbersOf = (text: string): string[] => text.match(/\d+(?:[.,]\d+)*/g) ?? []
  const anchorOf = (section: string) =>
    section.split('\n')[0]!.toLowerCase().replaceAll("'", '').replaceAll(' ', '-')
  const sections = readPage('docs/development/benchmarks.md').split(/^## /m)
  const rows = [...readme.matchAll(/benchmarks\.md#([\w-]+)\) \| (.*)/g)]
  expect(rows).not.toEqual([])
  for (const [, anchor, result = ''] of rows) {
    const measured = numbersOf(sections.find((each) => anchorOf(each) === anchor) ?? '')
    expect(
      numbersOf(result).filter((each) => !measured.includes(each)),
      result,
    ).toEqual([])
  }
})
