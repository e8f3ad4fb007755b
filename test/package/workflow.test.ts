import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { ROOT } from '#test/architecture/imports.ts'

const WORKFLOW = '.github/workflows/ci.yaml'
const RELEASE = '.github/workflows/release.yaml'
const read = (file: string) => readFileSync(`${ROOT}/${file}`, 'utf8')

test.each([
  ['actionlint', [WORKFLOW, RELEASE]],
  ['shellcheck', ['--external-sources', '.ci/run', '.ci/steps.sh', '.ci/programs', '.ci/browser']],
  ['shellcheck', ['infra/scripts/release.sh', 'test/node/parts/sandbox.sh']],
])('%s finds nothing in the files of CI', (program, args) => {
  expect(execFileSync(program, args, { cwd: ROOT, encoding: 'utf8' })).toBe('')
})

test('the workflow runs every job of .ci/run', () => {
  const jobs = read('.ci/run').match(/(?<=^job_)\w+/gm)
  expect(parse(read(WORKFLOW)).jobs.ci.strategy.matrix.job).toEqual(jobs)
})

test.each([WORKFLOW, RELEASE, 'docs/guides/scan-in-ci.md', 'examples/github/README.md'])(
  '%s pins every action by commit',
  (file) => {
    const actions = read(file).match(/(?<=uses: )(?!OWNER\/).*/g)!
    expect(actions.filter((each) => !/@[0-9a-f]{40} # v\d+\.\d+\.\d+$/.test(each))).toEqual([])
  },
)

test('a release uses the versions of the tools that CI tests it with', () => {
  const pins = read(RELEASE).match(/[\w-]+=\d[\d.]+/g)
  expect(pins).toHaveLength(3)
  expect(read('.ci/programs').split(/[\s()]/)).toEqual(expect.arrayContaining(pins!))
})
