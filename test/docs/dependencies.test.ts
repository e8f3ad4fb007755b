import { expect, test } from 'vitest'
import { readPage } from './pages.ts'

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
