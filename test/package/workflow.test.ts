import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { ROOT } from '#test/architecture/imports.ts'
import { blocksOf } from '#test/docs/pages.ts'

const WORKFLOW = '.github/workflows/ci.yaml'
const RELEASE = '.github/workflows/release.yaml'
const PIPELINE = 'docs/guides/pipeline.md'
const read = (file: string) => readFileSync(`${ROOT}/${file}`, 'utf8')

test.each([
  ['actionlint', [WORKFLOW, RELEASE]],
  [
    'shellcheck',
    [
      '--external-sources',
      '.ci/run',
      '.ci/steps.sh',
      '.ci/cluster.sh',
      '.ci/programs',
      '.ci/browser',
    ],
  ],
  ['shellcheck', ['infra/scripts/release.sh', 'test/node/parts/sandbox.sh']],
])('%s finds nothing in the files of CI', (program, args) => {
  expect(execFileSync(program, args, { cwd: ROOT, encoding: 'utf8' })).toBe('')
})

test('a full run is made each night, and has to pass before a release is published', () => {
  const { on, jobs } = parse(read(WORKFLOW))
  expect(on.schedule).toEqual([{ cron: expect.stringMatching(/^\d+ \d+ \* \* \*$/) }])
  expect(jobs.ci.steps.at(-1).run).toContain('FULL:+--full')
  expect(jobs.ci).toMatchObject({
    env: { FULL: expect.stringMatching(/event_name == 'schedule'.*ref_type == 'tag'/) },
  })
  expect(parse(read(RELEASE)).jobs).toMatchObject({
    test: { uses: `./${WORKFLOW}` },
    publish: { needs: 'test' },
  })
})

test.each([WORKFLOW, RELEASE, PIPELINE, 'docs/guides/scan-in-ci.md', 'examples/github/README.md'])(
  '%s pins every action by commit',
  (file) => {
    const actions = read(file).match(/(?<=uses: )(?!OWNER\/|\.\/\.github\/workflows\/).*/g)!
    expect(actions.filter((each) => !/@[0-9a-f]{40} # v\d+\.\d+\.\d+$/.test(each))).toEqual([])
  },
)

test('a release uses the versions of the tools that CI tests it with', () => {
  const pins = read(RELEASE).match(/[\w-]+=\d[\d.]+/g)
  expect(pins).toHaveLength(3)
  expect(read('.ci/programs').split(/[\s()]/)).toEqual(expect.arrayContaining(pins!))
})

test.each([
  ['setup-micromamba', 3],
  ['upload-artifact', 6],
  ['download-artifact', 7],
])('%s has at least version %i, the first for Node 24', (action, least) => {
  const majors = (read(WORKFLOW) + read(RELEASE)).match(
    new RegExp(`(?<=/${action}@\\w+ # v)\\d+`, 'g'),
  )
  expect(Math.min(...majors!.map(Number))).toBeGreaterThanOrEqual(least)
})

describe("the workflows of the pipeline's guide", () => {
  const blocks = blocksOf(read(PIPELINE)).filter(({ language }) => language === 'yaml')

  test.each(blocks)('pass actionlint: $heading', ({ text: input }) => {
    expect(execFileSync('actionlint', ['-'], { input, encoding: 'utf8' })).toBe('')
  })

  test("have credentials only where they are main's, and never for a fork", () => {
    const [lint, whatIf, deploy, , refresh] = blocks.map(({ text }) => parse(text))
    expect(JSON.stringify(lint)).not.toMatch(/secrets|environment|write/)
    expect(whatIf.on).toEqual({ pull_request_target: { branches: ['main'] } })
    expect(Object.values(whatIf.jobs)).toMatchObject([
      {
        if: 'github.event.pull_request.head.repo.full_name == github.repository',
        environment: 'what-if',
      },
    ])
    expect(deploy.on).toEqual({ push: { branches: ['main'] } })
    expect(Object.keys(refresh.on)).toEqual(['schedule', 'workflow_dispatch'])
    expect(refresh.jobs.refresh.environment).toBe('refresh')
  })
})
