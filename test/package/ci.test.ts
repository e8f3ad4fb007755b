// Runs the steps of .ci/run and the suites' shared config on a project of a few tests.
import { symlinkSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ROOT } from '#test/docs/pages.ts'
import { Scratch, scratch } from './scratch.ts'

const home = scratch()

const CONFIG = `import { suiteConfig } from './test/runner/config.ts'
export default { ...suiteConfig('cases'), root: process.cwd(), cacheDir: 'cache' }`

const IMPORTS = `import { channel } from 'node:diagnostics_channel'
import fc from 'fast-check'
import { test } from 'vitest'
import { testVariants } from '../test/runner/variants.ts'
`

const RUN = `source .ci/steps.sh
set_up() { true; }
describe_cases() { true; }
job_check() { suite 100 test; }
run_jobs "$@"`

function runCi(tests: string, args: string[], env = {}) {
  const project = new Scratch(home.folder, 'project-').write({
    'package.json': JSON.stringify({ type: 'module', scripts: { test: 'vitest run' } }),
    'vitest.config.ts': CONFIG,
    'cases/a.test.ts': IMPORTS + tests,
  })
  for (const name of ['.ci', 'node_modules', 'test'])
    symlinkSync(`${ROOT}/${name}`, project.path(name))
  const { code, stdout, stderr } = project.run('bash', ['-uc', RUN, 'run', 'check', ...args], {
    TEST_FULL: '',
    TEST_SEED: '',
    TEST_SCALE: '',
    ...env,
  })
  return { code, output: stderr + stdout }
}

const VARIANTS = `testVariants(['main', 'other', 'third'])('%s', () => undefined)`
const FALSE_PROPERTY = `test('is false', () => fc.assert(fc.property(fc.nat(), () => false)))`
// Node's own message is played, so that nothing really listens there.
const LISTENING = `test('listens', () => channel('tracing:net.server.listen:asyncEnd').publish({ server: { address: () => ({ address: '::' }) } }))`

// The suite's step counts as one more that passed or failed.
test.each<[string, string, string[], number, RegExp]>([
  [
    'names the jobs and variants that it left out',
    VARIANTS,
    [],
    0,
    /Jobs: bundles cluster package\n.*--full runs: 2\ncases\/a.test.ts +2 of 3\n.*\n2 passed, 0 failed\n$/s,
  ],
  [
    'runs every variant with --full',
    VARIANTS,
    ['--full'],
    0,
    /runs: none\n.*\n4 passed, 0 failed\n$/s,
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
])('a run %s', (_, tests, args, code, output) => {
  expect(runCi(tests, args)).toEqual({ code, output: expect.stringMatching(output) })
})

test('TEST_FULL=1, as a run advises it, runs every variant', () => {
  expect(runCi(VARIANTS, [], { TEST_FULL: '1' }).output).toMatch(/\n4 passed, 0 failed\n$/)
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
