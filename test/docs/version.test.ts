import semver from 'semver'
import { describe, expect, test } from 'vitest'
import { readPage } from './pages.ts'

const CHANGELOG = readPage('CHANGELOG.md')
const VERSION: string = JSON.parse(readPage('package.json')).version

/** Only the commit of a release may have that release's version, and it has nothing unreleased. */
function fitsChangelog(version: string, changelog: string): boolean {
  const headings = [...changelog.matchAll(/^## (.+)$/gm)].map(([, heading = '']) => heading)
  const last = headings.find((heading) => semver.valid(heading))
  if (last === undefined) return false
  return headings[0] === last ? version === last : semver.gt(version, last)
}

describe('the version', () => {
  test('is later than the last release, unless this commit is that release', () => {
    expect(fitsChangelog(VERSION, CHANGELOG), `package.json has version ${VERSION}`).toBe(true)
  })

  test.each([
    ['a later version fits unreleased changes', '1.3.0-dev', '## Unreleased\n## 1.2.0', true],
    ['a release fits its own commit', '1.2.0', '## 1.2.0\n## 1.1.0', true],
    ['a release candidate fits its own commit', '1.2.0-rc.1', '## 1.2.0-rc.1\n## 1.1.0', true],
    ['a version before the release does not fit', '1.2.0-dev', '## Unreleased\n## 1.2.0', false],
    ['a release does not fit later changes', '1.2.0', '## Unreleased\n## 1.2.0', false],
    ['a release without a section does not fit', '1.3.0', '## 1.2.0', false],
    ['no version fits a changelog without a release', '1.2.0', '## Unreleased', false],
  ])('%s', (_, version, changelog, fits) => {
    expect(fitsChangelog(version, changelog)).toBe(fits)
  })

  test('is the same in the lock file', () => {
    const lock = JSON.parse(readPage('package-lock.json'))
    expect([lock.version, lock.packages[''].version]).toEqual([VERSION, VERSION])
  })
})

describe('the table of formats', () => {
  const rows = [...readPage('docs/reference/formats.md').matchAll(/^\| (\S+) \| (\S*) ?\|/gm)]

  test('names the commit that the changelog names for each release', () => {
    const released = rows.filter(([, since]) => semver.valid(since))
    const sections = [...CHANGELOG.matchAll(/^## (\S+)\n\nCommit (`\w+`)/gm)].reverse()
    expect(released.map((row) => row.slice(1))).toEqual(sections.map((each) => each.slice(1)))
  })

  test('has one row at most for what is unreleased', () => {
    expect(rows.filter(([, since]) => since === 'Unreleased').length).toBeLessThanOrEqual(1)
  })
})
