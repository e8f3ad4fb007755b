import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

/** A released result that was changed although it was not wrong. */
interface Announced {
  change: string
  /** Each step is named by words that the changelog has in it. */
  upgradeSteps: { version: string; words: string }[]
  differences: { release: string; check: string; difference: string }[]
}

const locate = (name: string) => new URL(name, import.meta.url)
const read = (name: string) => readFileSync(locate(name), 'utf8')

const ANNOUNCED: Announced[] = JSON.parse(read('announced.json'))

test('the list of announced changes is closed: keep a released result that was not wrong', () => {
  const checks = ANNOUNCED.map(({ differences }) =>
    differences.map(({ release, check }) => `${release} ${check}`),
  )
  expect(checks).toEqual([
    [
      ...Array(2).fill('0.1.0 demo'),
      ...Array(6).fill('0.1.0 routes of the functions'),
      '0.2.0 serve: /v1/prod/TOKEN/ivpol/validate, unsigned',
      '0.3.0 bundle: denies a disabled one',
      '0.3.0 bundle: denies an earlier one',
      '0.3.0 bundle: denies another identity of the same CA',
    ],
    ['0.1.0 lint-json', '0.1.0 lint-full-a', '0.1.0 lint-full-c'],
    [],
  ])
})

test.each(ANNOUNCED)('the changelog has the upgrade steps for: $change', ({ upgradeSteps }) => {
  const sections = read('../../CHANGELOG.md').split(/^## /m)
  expect(upgradeSteps).not.toEqual([])
  for (const { version, words } of upgradeSteps) {
    const section = sections.find((each) => each.startsWith(`${version}\n`))
    const steps = section?.split(/^### /m).find((each) => each.startsWith('Upgrade steps'))
    expect(steps).toContain(words)
  }
})

test('no excuse is for a further warning: make a new finding of lint a note', () => {
  const excuses: { difference: string }[] = readdirSync(locate('.'))
    .map((folder) => `${folder}/excuses.json`)
    .filter((name) => existsSync(locate(name)))
    .flatMap((name) => JSON.parse(read(name)))
  const addsWarning = ({ difference }: { difference: string }) => {
    const [, was, is] = /\.warnings: was (\d+), is (\d+)$/.exec(difference) ?? []
    return Number(is) > Number(was)
  }
  expect(excuses).not.toEqual([])
  expect(excuses.filter(addsWarning)).toEqual([])
})
