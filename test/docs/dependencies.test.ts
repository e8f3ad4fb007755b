import { expect, test } from 'vitest'
import { manifests } from './manifests.ts'
import { readPage } from './pages.ts'

test('the manual names the oldest Node that the packages accept', () => {
  for (const { engines } of manifests) {
    expect(readPage('docs/reference/limits.md')).toContain(
      `needs Node ${engines.node.replace('>=', '')} or newer`,
    )
  }
})

test.each([
  ['cli/commands/init/project.ts', /MIN_NODE = (\d+)/],
  ['cli/commands/init/steps.ts', /with Node (\d+)/],
  ['infra/scripts/setup.mjs', /MIN_NODE = (\d+)/],
  ['infra/github-action/install.sh', /process\.versions\.node\) >= (\d+)/],
])('%s asks for the oldest Node that the package accepts', (file, version) => {
  expect(`>=${version.exec(readPage(file))?.[1]}`).toBe(manifests[0].engines.node)
})

test('every dependency is pinned to an exact version', () => {
  const pins = manifests.flatMap(({ dependencies, devDependencies }) =>
    Object.entries<string>({ ...dependencies, ...devDependencies }),
  )
  expect(pins.filter(([, pin]) => !/^\d+\.\d+\.\d+$/.test(pin))).toEqual([])
})

test('an install fetches nothing, since the package holds its libraries', () => {
  expect(Object.keys(manifests[0]).filter((key) => /^(?!dev).*dependencies$/i.test(key))).toEqual(
    [],
  )
})
