// @module-tag full
// Runs the steps of .ci/run and the suites' shared config on a project of a few tests.
import { readFileSync, symlinkSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { ROOT } from '#test/docs/pages.ts'
import { Scratch, scratch } from './scratch.ts'

const home = scratch()

const CONFIG = `import { suiteConfig } from './test/runner/config.ts'
export default { ...suiteConfig('cases', { root: process.cwd() }), cacheDir: 'cache' }`

const IMPORTS = `import { channel } from 'node:diagnostics_channel'
import * as fc from 'fast-check'
import { test } from 'vitest'
import { testVariants } from '../test/runner/variants.ts'
`

const RUN = `source .ci/steps.sh
set_up() { true; }
describe_cases() { true; }
job_check() { step 100 'the linter' test ! -e broken; suite 100 test; }
first() { step 100 first bash -c 'echo ran >>runs; until [ -e second ]; do sleep 0.1; done; test ! -e broken'; }
second() { step 100 second bash -c 'touch second; until [ -e runs ]; do sleep 0.1; done'; }
tests() { suite 100 test; }
job_bundles() { beside first second; }
job_package() { beside tests true; }
job_cluster() { suite 1 test; }
budgets=([slow]=0 ['the linter']=100)
job_slow() { step 100 slow sleep 1; }
ticks() { background 100 ticks bash -c 'while echo >>ticks; do sleep 0.01; done'; until [ -e ticks ]; do sleep 0.01; done; }
job_paused() { ticks; alone step 100 paused bash -c 'sleep 0.5; rm ticks; sleep 0.5; test ! -e ticks'; ticks; }
run_jobs "$@"`

function createProject(files: Record<string, string>): Scratch {
  const project = new Scratch(home.folder, 'project-').write({
    'package.json': JSON.stringify({ type: 'module', scripts: { test: 'vitest run' } }),
    'vitest.config.ts': CONFIG,
    ...files,
  })
  for (const name of ['.ci', 'node_modules', 'test'])
    symlinkSync(`${ROOT}/${name}`, project.path(name))
  return project
}

function runIn(project: Scratch, args: string[], env = {}) {
  const { code, stdout, stderr } = project.run('bash', ['-uc', RUN, 'run', ...args], {
    TEST_FULL: '',
    TEST_SEED: '',
    TEST_SCALE: '',
    COUNTERSIGN_CASES: '',
    ...env,
  })
  return { code, output: stderr + stdout }
}

function runCi(tests: string, args: string[], env = {}) {
  return runIn(createProject({ 'cases/a.test.ts': IMPORTS + tests }), ['check', ...args], env)
}

const VARIANTS = `testVariants(['main', 'other', 'third'])('%s', () => undefined)`
const FALSE_PROPERTY = `test('is false', () => fc.assert(fc.property(fc.nat(), () => false)))`
// Node's own message is played, so that nothing really listens there.
const LISTENING = `test('listens', () => channel('tracing:net.server.listen:asyncEnd').publish({ server: { address: () => ({ address: '::' }) } }))`

// Each of the two steps counts as one more that passed or failed.
test.each<[string, string, string[], number, RegExp]>([
  [
    'names the jobs and variants that it left out',
    VARIANTS,
    [],
    0,
    /Jobs: bundles cluster package\n.*--full runs: 2\ncases\/a.test.ts +2 of 3\n.*\n3 passed, 0 failed\n$/s,
  ],
  [
    'runs every variant with --full',
    VARIANTS,
    ['--full'],
    0,
    /runs: none\n.*\n5 passed, 0 failed\n$/s,
  ],
  ['fails for a skipped test', `test.skip('a', () => undefined)`, [], 1, /test skipped 1 tests/],
  [
    'fails for a skipped variant with --full',
    `test.skip('a', { tags: ['full'] }, () => undefined)`,
    ['--full'],
    1,
    /test skipped 1 tests/,
  ],
  ['has a fixed seed', FALSE_PROPERTY, [], 1, /seed: 1,.*set TEST_SEED=1 TEST_SCALE=1\n/s],
  [
    'prints the fresh seed of a failure with --full',
    FALSE_PROPERTY,
    ['--full'],
    1,
    /seed: (\d\d+),.*set TEST_FULL=1 TEST_SEED=\1 TEST_SCALE=5\n/s,
  ],
  ['fails for a server beyond loopback', LISTENING, [], 1, /a test listens on ::,/],
  ['refuses an unknown argument', VARIANTS, ['--ful'], 2, /unknown argument --ful/],
  ['refuses --only without a step', VARIANTS, ['--only'], 2, /--only needs the name of a step/],
  [
    'refuses a test file that does not exist',
    VARIANTS,
    ['--only', 'test', 'cases/b.test.ts'],
    2,
    /cases\/b.test.ts does not exist/,
  ],
  [
    'fails for a named file that is not in the suite',
    VARIANTS,
    ['--only', 'test', 'cases/a.test.ts', 'test/runner/suites.test.ts'],
    1,
    /failed: test did not run test\/runner\/suites.test.ts\n/,
  ],
  [
    'fails for a test file of a step that has none',
    VARIANTS,
    ['--only', 'the linter', 'cases/a.test.ts'],
    1,
    /failed: the linter runs no test files\n/,
  ],
  [
    'fails for a step that its jobs do not have',
    VARIANTS,
    ['--only', 'tset'],
    1,
    /failed: --only tset: these jobs have no such step\n0 passed, 1 failed\n$/,
  ],
])('a run %s', (_, tests, args, code, output) => {
  expect(runCi(tests, args)).toEqual({ code, output: expect.stringMatching(output) })
})

test('TEST_FULL=1, as a run advises it, runs every variant', () => {
  expect(runCi(VARIANTS, [], { TEST_FULL: '1' }).output).toMatch(/\n5 passed, 0 failed\n$/)
})

test.each([
  ['draws the cases of a failure again', '77', /seed: 77,/],
  ['has to be a number', 'abc', /TEST_SEED is "abc"/],
])('TEST_SEED %s', (_, TEST_SEED, output) => {
  expect(runCi(FALSE_PROPERTY, ['--full'], { TEST_SEED })).toEqual({
    code: 1,
    output: expect.stringMatching(output),
  })
})

test('a suite that outlasts its limit fails the run, which says so', () => {
  const hanging = `${IMPORTS}test('hangs', () => new Promise(() => undefined))`
  const { code, output } = runIn(createProject({ 'cases/a.test.ts': hanging }), ['cluster'])
  expect([code, output]).toEqual([
    1,
    expect.stringContaining('test was stopped at its limit of 1 s'),
  ])
  expect(output).not.toContain('ENOENT')
})

test('a step that is over its budget says so, and passes', () => {
  expect(runIn(createProject({}), ['slow'])).toEqual({
    code: 0,
    output: expect.stringMatching(/\nslow +\d+ +0 {2}over its budget\n/),
  })
})

test('an install pauses for a step that runs alone, and then goes on', () => {
  expect(runIn(createProject({}), ['paused']).code).toBe(0)
})

test.each([
  ['is named', 3, [], 0, /second of CPU, and took:\n +3.0 s {2}cases\/a.test.ts\n/],
  ['fails the run if it takes far more', 60, [], 1, /this file took 60 s of CPU/],
  ['may take more in a full run', 60, ['--full'], 0, /3 passed/],
])('a quick file that takes more than a second of CPU %s', (_, seconds, flags, code, output) => {
  const project = createProject({
    'vitest.config.ts': CONFIG.replace('root:', "setupFiles: ['test/runner/cpu-time.ts'], root:"),
    'cases/a.test.ts': `${IMPORTS}test('works', () => { process.cpuUsage = () => ({ user: ${seconds}e6, system: 0 }) })`,
  })
  expect(runIn(project, ['check', ...flags])).toEqual({
    code,
    output: expect.stringMatching(output),
  })
})

const GOOD = `${IMPORTS}test('passes', () => undefined)`

describe('a file of variants', () => {
  const VARIANTS_FILE = `// @module-tag full\n${GOOD}\nconsole.log('imported')`
  const run = (...args: string[]) =>
    runIn(createProject({ 'cases/a.test.ts': GOOD, 'cases/b.test.ts': VARIANTS_FILE }), args)

  test('is not imported, and the run names it', () => {
    const { output } = run('check')
    expect(output).toMatch(/--full runs: 1\ncases\/b.test.ts\n.*\n3 passed, 0 failed\n$/s)
    expect(output).not.toContain('imported')
  })

  test('runs with --full', () => {
    expect(run('check', '--full').output).toMatch(/imported.*\n4 passed, 0 failed\n$/s)
  })

  test('says how to run it, if it is named', () => {
    expect(run('check', '--only', 'test', 'cases/b.test.ts').output).toContain(
      'Variants left out: 1. To run them, set TEST_FULL=1.',
    )
  })
})

const REPEAT = /\nTo repeat only what failed, run:\n {2}(.*)\n\d+ passed, \d+ failed\n$/

describe('a step beside another', () => {
  test('runs at the same time, and counts once', () => {
    expect(runIn(createProject({}), ['bundles']).output).toMatch(/\n2 passed, 0 failed\n$/)
  })

  test('fails the run, and is not tried again', () => {
    const project = createProject({ broken: '' })
    const { code, output } = runIn(project, ['bundles'])
    expect([code, REPEAT.exec(output)?.[1]]).toEqual([1, '.ci/run bundles --only first'])
    expect(readFileSync(project.path('runs'), 'utf8')).toBe('ran\n')
  })

  test('counts its tests, if it is a suite', () => {
    const project = createProject({ 'cases/a.test.ts': GOOD })
    expect(runIn(project, ['package']).output).toMatch(/\n2 passed, 0 failed\n$/)
  })
})

test('a red run ends with the command that repeats only its failed steps and files', () => {
  const project = createProject({
    broken: '',
    'cases/good.test.ts': GOOD,
    'cases/false.test.ts': IMPORTS + FALSE_PROPERTY,
    'cases/skipping.test.ts': `${IMPORTS}test.skip('a', () => undefined)`,
    'cases/unloadable.test.ts': `throw new Error('does not load')`,
  })
  const files = ['false', 'skipping', 'unloadable'].map((name) => `cases/${name}.test.ts`)
  const first = runIn(project, ['check', '--full'])
  const seed = /seed: (\d+),/.exec(first.output)![1]
  const command = `TEST_SEED=${seed} .ci/run --full check --only the\\ linter --only test ${files.join(' ')}`
  expect(REPEAT.exec(first.output)?.[1]).toBe(command)

  // The good file now fails if it runs.
  project.write({ broken: null, 'cases/good.test.ts': IMPORTS + FALSE_PROPERTY })
  for (const file of files) project.write({ [file]: GOOD })
  const args = ['--full', 'check', '--only', 'the linter', '--only', 'test', ...files]
  expect(runIn(project, args)).toEqual({
    code: 0,
    output: expect.stringMatching(/all that --only does not name\n.*\n\n5 passed, 0 failed\n$/s),
  })
})

test('a suite that fails outside its files is repeated as a whole, and without the other steps', () => {
  const project = createProject({ 'cases/good.test.ts': GOOD, 'vitest.config.ts': 'broken(' })
  expect(REPEAT.exec(runIn(project, ['check']).output)?.[1]).toBe('.ci/run check --only test')
  const again = runIn(project.write({ broken: '', 'vitest.config.ts': CONFIG }), [
    'check',
    '--only',
    'test',
  ])
  expect(again).toEqual({ code: 0, output: expect.stringMatching(/\n2 passed, 0 failed\n$/) })
})
