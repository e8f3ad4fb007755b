import { expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { blocksOf, blockUnder, readPage } from './pages.ts'

const readme = readPage('README.md')
const FLEET = 'Protect a fleet'

test("the README shows the guide's output of status, which the cluster suite compares", () => {
  const shown = blocksOf(readme).find(
    ({ heading, language }) => heading === FLEET && language === 'text',
  )
  expect(shown?.text).toMatch(
    blockUnder(readPage('docs/guides/status.md'), 'Ask all clusters').output!,
  )
})

test('the README and --help show the same commands from init to status', async () => {
  const { out } = await countersign(['--help'])
  expect(out.replaceAll('  $ ', '')).toContain(blockUnder(readme, FLEET).text)
})
