// Reads what the jobs of .ci/run would run, and compares that with the test files and the workflow.
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { ROOT } from '#test/architecture/imports.ts'

const PRINT_STEPS = `source .ci/run
background() { true; }
always() { true; }
step() { if is_wanted "$2"; then echo "$2"; fi; }
suite() { if is_wanted "$2"; then echo "\${*:2}"; fi; }
beside() { "$1"; "$2"; }
has_program() { true; }
read_arguments "$@"
for job in "\${chosen[@]}"; do "job_$job"; done`

const PRINT_BUDGETS = `source .ci/run
for name in "\${!budgets[@]}"; do echo "$name=\${budgets[$name]}"; done`

const PRINT_EXTRAS = `source .ci/run
print() { echo "\${*:6}"; }
read_arguments "$@"
install_programs print`

/** The steps of a run with these arguments, each with the test files that it names. */
const listSteps = (...args: string[]) => runBash(PRINT_STEPS, ...args)

function runBash(script: string, ...args: string[]): string[] {
  const output = execFileSync('bash', ['--norc', '-c', script, 'test', ...args], {
    cwd: ROOT,
    env: { PATH: process.env.PATH },
    encoding: 'utf8',
  })
  return output.trim().split('\n').sort()
}

const { ci } = parse(readFileSync(path.join(ROOT, '.github/workflows/ci.yaml'), 'utf8')).jobs
const [fullJobs, defaultJobs] = ci.strategy.matrix.job.match(/\[.*\]/g).map(JSON.parse) as [
  string[],
  string[],
]

test.each([
  ['a default run', defaultJobs, []],
  ['a full run', fullJobs, ['--full']],
])("the workflow's jobs have each step of %s once", (_, jobs, flags) => {
  const steps = jobs.flatMap((job) => listSteps(...flags, job))
  // The job check runs the demo only where test:built does not run with it.
  expect(steps.sort()).toEqual([...listSteps(...flags), 'demo'].sort())
})

test('the workflow takes the jobs of a full run whenever it passes --full', () => {
  const [isFull] = /\(github\.event_name.*\)/.exec(ci.env.FULL)!
  expect(ci.strategy.matrix.job.replaceAll(/\s+/g, ' ')).toContain(`fromJSON( ${isFull} && '[`)
})

test('each step of a default run has a budget, and together they are at most an hour', () => {
  const budgets = runBash(PRINT_BUDGETS).map((line) => line.split('='))
  const installs = ['setup', 'deploy tools', 'browser', 'programs']
  expect(budgets.map(([name]) => name).sort()).toEqual([...installs, ...listSteps()].sort())
  expect(budgets.reduce((sum, [, seconds]) => sum + Number(seconds), 0)).toBeLessThanOrEqual(3600)
})

test('a full run has each suite of a default run', () => {
  const listSuites = (...flags: string[]) => listSteps(...flags).map((step) => step.split('@')[0])
  expect(listSuites('--full')).toEqual(expect.arrayContaining([...listSuites(), 'test:gitops']))
})

test.each([
  ['a default run', '', ''],
  ['a full run', '--full', 'cosign-3.1 kubernetes-1.36 kubernetes-1.30 argocd flux sigstore'],
  ['a part on the newest Kubernetes', '--full story', ''],
  ['the test of a release', '--full package', 'sigstore'],
  ['Argo CD alone', 'gitops', 'argocd'],
])('%s installs only the extra programs that it needs', (_, args, extras) => {
  expect(runBash(PRINT_EXTRAS, ...args.split(' ').filter(Boolean))).toEqual([extras])
})

test('each file of the cluster suite is in exactly one part of a full run', () => {
  const parts = listSteps('--full')
    .filter((step) => /^test:cluster(?!@\d)/.test(step))
    .map((step) => step.split(' ').slice(1))
  const files = readdirSync(path.join(ROOT, 'test/cluster'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => `test/cluster/${file}`)
  expect(parts.flat().sort()).toEqual(files.sort())
  // A part that names no file would run all of them.
  expect(parts).not.toContainEqual([])
})

test.each([
  ['a default run', 'check', defaultJobs, []],
  ['a full run', 'histories', fullJobs, ['--full']],
])('%s plays the histories on the model in the job %s', (_, job, jobs, flags) => {
  expect(jobs.filter((each) => listSteps(...flags, each).includes('test:histories'))).toEqual([job])
})

test.each([
  ['the whole cluster suite', 'cluster', 'test:cluster'],
  ['the demo', 'check bundles', 'demo'],
  ['an older Kubernetes', 'cluster', 'test:cluster@1.34'],
  ['the newest cosign', 'cluster', 'test:clients@cosign-3.1'],
  ['a part within its job', 'cluster', 'test:cluster@story'],
  ['a part by its name', 'story', 'test:cluster@story'],
])('--only runs %s, and nothing else', (_, jobs, step) => {
  const steps = listSteps('--full', ...jobs.split(' '), '--only', step)
  expect(steps.map((each) => each.split(' ')[0])).toEqual([step])
})
