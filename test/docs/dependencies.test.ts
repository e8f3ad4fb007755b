import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { isUnpinned, listPinnable, TESTED, UNPINNED } from '#test/package/locked.ts'
import { ROOT, readPage } from './pages.ts'

const manifests = ['package.json', 'infra/package.json'].map((file) => JSON.parse(readPage(file)))

test('the manual names the oldest Node that the packages accept', () => {
  for (const { engines } of manifests) {
    expect(readPage('docs/reference/limits.md')).toContain(
      `runs on Node ${engines.node.replace('>=', '')} or newer`,
    )
  }
})

test('every dependency is pinned to an exact version', () => {
  const pins = manifests.flatMap(({ dependencies, devDependencies }) =>
    Object.entries<string>({ ...dependencies, ...devDependencies }),
  )
  expect(pins.filter(([, pin]) => !/^\d+\.\d+\.\d+$/.test(pin))).toEqual([])
})

const PINS: Record<string, string> = manifests[0].dependencies
const NEEDS = TESTED.flatMap((each) =>
  Object.entries({ ...each.dependencies, ...each.optionalDependencies, ...each.peerDependencies }),
)

// npm reads no lock file of a package that it installs.
test('package.json pins every locked package that an install could take in another version', () => {
  const isOpen = (name: string, version: string) =>
    NEEDS.some(([needed, range]) => needed === name && !/^\d+\.\d+\.\d+$/.test(range)) ||
    !NEEDS.some(([needed, range]) => needed === name && range === version)
  const open = TESTED.filter(({ name, version }) => PINS[name] !== version && isOpen(name, version))
  const advice = 'pin these with npm install --save-exact, see docs/development/releasing.md'
  expect(listPinnable(open), advice).toEqual([])
})

test('every pin is the locked version', () => {
  const locked = TESTED.filter(({ at, name }) => at === `node_modules/${name}`)
  expect(Object.fromEntries(locked.map(({ name, version }) => [name, version]))).toMatchObject(PINS)
})

test('every pin is of a package that the product or another dependency uses', () => {
  const direct = Object.keys(PINS).filter((name) => !NEEDS.some(([needed]) => needed === name))
  const patterns = direct.flatMap((name) => ['-e', `'${name}'`, '-e', `'${name}/`])
  const args = ['-rhoF', ...patterns, 'cli', 'functions', 'shared']
  const found = execFileSync('grep', args, { cwd: ROOT, encoding: 'utf8' }).split('\n')
  const used = new Set(found.map((quoted) => quoted.slice(1, -1)))
  expect(direct.filter((name) => !used.has(name))).toEqual([])
})

test.each(UNPINNED)('%s, which cannot be pinned, is still locked and in the manual', (line) => {
  const [name, major] = line.split('@')
  expect(TESTED.filter(isUnpinned).map((each) => each.name)).toContain(name)
  expect(readPage('docs/development/architecture.md')).toContain(`\`${name}\` ${major}`)
})
