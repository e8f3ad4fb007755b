import { expect, test } from 'vitest'
import { readPage } from './pages.ts'

const page = readPage('docs/reference/limits.md')
const manifests = ['package.json', 'infra/package.json'].map((file) => JSON.parse(readPage(file)))
const pins: Record<string, string> = Object.assign(
  {},
  ...manifests.flatMap(({ dependencies, devDependencies }) => [dependencies, devDependencies]),
)
const rows = [...page.matchAll(/^\| `(\S+)` +\| (\S+) /gm)].map(([, name, pin]) => [name!, pin!])

test('the page on dependencies has the pins that are installed', () => {
  expect(rows).not.toEqual([])
  expect(rows).toEqual(rows.map(([name]) => [name, pins[name!]]))
})

test("it lists every package of Sigstore and TUF, apart from the specifications' types", () => {
  const held = Object.keys(pins).filter((name) =>
    /^(@sigstore\/(?!protobuf-specs)|tuf-js)/.test(name),
  )
  expect(rows.map(([name]) => name)).toEqual(expect.arrayContaining(held))
})

test('it names the oldest Node that the packages take', () => {
  for (const { engines } of manifests) {
    expect(page).toContain(`runs on Node ${engines.node.replace('>=', '')} or newer`)
  }
  expect(page).toContain(`\`@types/node\` stays on ${Number.parseInt(pins['@types/node']!, 10)},`)
})

test('every dependency is pinned to an exact version', () => {
  expect(Object.entries(pins).filter(([, pin]) => !/^\d+\.\d+\.\d+$/.test(pin))).toEqual([])
})
