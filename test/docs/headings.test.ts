import { readdirSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { PAGES, ROOT, readPage } from './pages.ts'

/** These suites follow the guides by heading, and take long to tell that one has been renamed. */
const SLOW_SUITES = ['cluster', 'clients', 'infra', 'node', 'package']

/** A call that looks up a heading, which is its first or its second argument. */
const LOOK_UP =
  /(?:\b(?:blockUnder|readBlocks?|readSection|shownUnder|follow|step)|openGuide\([^)]*\))\(\s*(?:[^,\s]+,\s*)?'([A-Z][^']*)'/g

const HEADINGS = new Set(PAGES.flatMap((page) => readPage(page).match(/(?<=^#+ ).*/gm) ?? []))

test('the manual has every heading that a test on real parts follows', () => {
  const followed = SLOW_SUITES.flatMap((suite) =>
    readdirSync(path.join(ROOT, 'test', suite), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts') && !name.includes('node_modules'))
      .flatMap((name) => [...readPage(`test/${suite}/${name}`).matchAll(LOOK_UP)])
      .map(([, heading]) => heading!),
  )
  expect(followed).toContain('Remove a cluster')
  expect(followed.filter((heading) => !HEADINGS.has(heading))).toEqual([])
})
