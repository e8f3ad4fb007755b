import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'
import { SUITES } from './suites.ts'

const read = (file: string) => readFileSync(path.join(ROOT, file), 'utf8')

function modulesIn(folder: string): string[] {
  return readdirSync(path.join(ROOT, folder), { withFileTypes: true })
    .filter(({ name }) => !/^(\..*|node_modules|dist)$/.test(name))
    .flatMap((entry) => {
      const file = path.posix.join(folder, entry.name)
      return entry.isDirectory() ? modulesIn(file) : [file]
    })
    .filter((file) => /\.[cm]?[jt]s$/.test(file))
}

const jobs = read('.ci/run') + read('.ci/cluster.sh')
const modules = modulesIn('.')
const notRun = modules.filter((file) => !/^test\/.*\.test\.ts$/.test(file))
const isolated = SUITES.filter(
  (folder) => !read(`test/${folder}/vitest.config.ts`).includes('SHARED_PROCESS'),
)
const isIsolated = (file: string) => isolated.some((folder) => file.startsWith(`test/${folder}/`))

test('every file with tests is in a suite', () => {
  const hasTests = (file: string) =>
    /\.(test|spec)\./.test(file) || /^(describe|test|it)[.(]/m.test(read(file))
  expect(notRun.filter(hasTests)).toEqual([])
})

test.each(SUITES)('all of test/%s is run by its script, and by CI', (folder) => {
  const config = `test/${folder}/vitest.config.ts`
  expect(read(config)).toContain(`suiteConfig('test/${folder}'`)
  const { scripts } = JSON.parse(read('package.json'))
  expect(scripts[`test:${folder}`]).toBe(`vitest run --config ${config}`)
  expect(jobs).toMatch(new RegExp(`^[^#\\n]*suite \\d+ test:${folder}\\b`, 'm'))
})

test.each([
  ['test', 'test/vitest.config.ts'],
  ['test:slow', 'test/vitest.slow.config.ts'],
])('the files outside the suites are run by the script %s, and by CI', (script, config) => {
  expect(JSON.parse(read('package.json')).scripts[script]).toBe(`vitest run --config ${config}`)
  expect(read('.ci/run')).toMatch(new RegExp(`^ +suite \\d+ ${script}$`, 'm'))
})

test('no property test has a seed of its own, or a number of cases that a full run cannot raise', () => {
  const properties = modules.filter((file) => read(file).includes("from 'fast-check'"))
  expect(properties.filter((file) => /[ {](seed|numRuns): \d/.test(read(file)))).toEqual([])
})

test('no suite picks among the files of its folder', () => {
  const configs = SUITES.map((folder) => `test/${folder}/vitest.config.ts`)
  expect(configs.filter((file) => /\b(include|exclude):/.test(read(file)))).toEqual([])
})

// Where test files share a process, such a hook would run only for the first file that imports the module.
test('no module that test files share in one process registers a hook when it is imported', () => {
  // Vitest imports these setup files again for each test file.
  const setupFiles = ['test/infra/setup.ts', 'test/runner/cpu-time.ts']
  const shared = notRun.filter((file) => !isIsolated(file) && !setupFiles.includes(file))
  expect(shared.filter((file) => /^(before|after)(All|Each)\(/m.test(read(file)))).toEqual([])
})
