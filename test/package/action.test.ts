import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { readAction, runAction } from './composite.ts'
import { BREACH, PASSING, settings, TO_RENDER, WILDCARD_ROLE } from './manifests.ts'
import { copySources, recipe, Scratch, scratch } from './scratch.ts'

type Texts = Record<string, string>

const ref = scratch('countersign ref-')
const temp = scratch('countersign job-').folder
const action = ref.path('infra/github-action')
const workflow = recipe('GitHub Actions')
const DOCUMENTED: Texts = parse(workflow).jobs.scan.steps[1].with
const WARN_ONLY = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: frozen}
spec: {policyName: frozen, validationActions: [Warn]}`

function job(files: Texts, inputs: Texts = DOCUMENTED) {
  const workspace = new Scratch(temp, 'work space-').write({ ...PASSING, ...files })
  const ended = runAction(action, inputs, { workspace, temp })
  const report = (name: string) =>
    JSON.parse(readFileSync(workspace.path(ended.outputs[name]!), 'utf8'))
  return { ...ended, workspace, report }
}

let first: ReturnType<typeof job>
beforeAll(() => {
  copySources(ref)
  const manifest = JSON.parse(readFileSync(ref.path('package.json'), 'utf8'))
  ref.write({ 'package.json': JSON.stringify({ ...manifest, version: '9.8.7' }) })
  first = job({})
})

test('a pass ends with 0 and leaves the workspace as it was', () => {
  expect(first, first.log).toMatchObject({ code: 0, errors: [], outputs: { 'exit-code': '0' } })
  expect(first.report('sarif-file').runs[0].results).toEqual([])
  expect(readdirSync(first.workspace.folder)).toEqual(['deploy', 'policies'])
})

test('it runs the version of its own ref', () => {
  expect(first.report('json-file').tool.version).toBe('9.8.7')
})

test('a finding is in the log, an annotation, the summary and the SARIF file', () => {
  const ended = job(BREACH, { ...DOCUMENTED, 'sarif-file': 'my reports/a.sarif' })
  expect(ended).toMatchObject({
    code: 1,
    log: expect.stringContaining('4 | immutable: false'),
    errors: [expect.stringContaining('file=deploy/my settings.yaml,line=4')],
    summary: expect.stringContaining('settings must be frozen'),
    outputs: { 'exit-code': '1', 'sarif-file': 'my reports/a.sarif' },
  })
  expect(ended.report('sarif-file').runs[0].results).toHaveLength(1)
})

test('render and values lead to an annotation in the template, or to a pass', () => {
  const inputs = { ...DOCUMENTED, render: 'true' }
  expect(job(TO_RENDER, inputs)).toMatchObject({
    code: 1,
    errors: [expect.stringContaining('file=deploy/web/templates/map.yaml,line=4')],
  })
  const { code, log } = job(TO_RENDER, { ...inputs, values: 'deploy/web=envs/prod values.yaml\n' })
  expect(code, log).toBe(0)
})

test(
  'charts are kept outside the workspace, also after findings, unless that is turned off',
  FULL_ONLY,
  () => {
    const inputs = { ...DOCUMENTED, render: 'true', 'chart-hosts': 'localhost\n' }
    const { used, workspace } = job({}, inputs)
    const { path = '', 'restore-keys': prefix } = used.restore!
    expect(path).not.toContain(workspace.folder)
    expect(used.save).toBeUndefined()
    mkdirSync(path, { recursive: true })
    writeFileSync(`${path}/chart`, 'fetched')
    expect(job(BREACH, inputs)).toMatchObject({
      code: 1,
      used: { save: { path, key: expect.stringMatching(`^${prefix}\\d+$`) } },
    })
    expect([first.used, job({}, { ...inputs, 'chart-cache': 'false' }).used]).toEqual([{}, {}])
  },
)

const ODD = `-it's "$HOME" & more.yaml`

testVariants<[string, Texts, Texts, number]>(
  [
    ['without inputs it scans the workspace', BREACH, {}, 1],
    [
      'each line is a built-in library',
      WILDCARD_ROLE,
      { library: 'builtin:baseline\nbuiltin:good-practices' },
      1,
    ],
    [
      'each line is a path',
      BREACH,
      { paths: ' deploy/my settings.yaml \r\n\npolicies\ndeploy/n*.yaml\n' },
      1,
    ],
    [
      'no shell reads a path',
      { [ODD]: settings(false) },
      { paths: `${ODD}\npolicies\ndeploy/namespace.yaml` },
      1,
    ],
    ['a library applies', BREACH, { paths: 'deploy', library: 'policies/frozen.yaml' }, 1],
    ['a warning passes', { ...BREACH, 'b.yaml': WARN_ONLY }, {}, 0],
    ['fail-on-warn fails on it', { ...BREACH, 'b.yaml': WARN_ONLY }, { 'fail-on-warn': 'true' }, 1],
    [
      'strict fails on a file that no policy is about',
      { 'a.yaml': settings(true).replace('ConfigMap', 'Secret') },
      { strict: 'true' },
      1,
    ],
  ],
  ([name], at) => at === 0 || name === 'no shell reads a path',
)('%s', (_, files, inputs, expected) => {
  const { code, log } = job(files, inputs)
  expect(code, log).toBe(expected)
})

testVariants<[string, Texts, Texts, string]>(
  [
    ['broken YAML', { 'deploy/broken.yaml': `${settings(true)}data: [` }, {}, 'broken'],
    ['a chart without render', TO_RENDER, {}, '--render'],
    [
      'a chart host with a path',
      {},
      { render: 'true', 'chart-hosts': 'localhost\nlocalhost/a' },
      'without a path',
    ],
    ['a missing path', {}, { paths: 'nowhere' }, 'nowhere'],
    ['a missing baseline', {}, { baseline: 'nowhere' }, 'nowhere'],
    ['a version without its zero', {}, { kubernetes: '1.3' }, '1.3'],
    ['an unknown argument', {}, { args: '--strcit' }, 'strcit'],
    ['an argument that prevents the scan', {}, { args: '--help' }, 'no report'],
    ['a switch that is neither true nor false', {}, { strict: 'yes' }, 'expected true or false'],
    ['a folder for the SARIF file', {}, { 'sarif-file': 'deploy' }, 'cannot write deploy'],
  ],
  ([name], at) => at === 0 || name === 'an argument that prevents the scan',
)('%s ends with 2, and says why', (_, files, inputs, cause) => {
  const { code, outputs, errors, summary } = job(files, inputs)
  expect([code, outputs['exit-code']]).toEqual([2, '2'])
  expect(errors.join('\n')).toContain(cause)
  expect(summary).toContain(cause)
})

test('no expression is pasted into a script', () => {
  expect(readAction(action).runs.steps.filter(({ run }) => run?.includes('${{'))).toEqual([])
})

test('the scripts pass shellcheck, and the documented workflow actionlint', () => {
  const scripts = ['install', 'scan', 'chart-cache'].map((name) => `${action}/${name}.sh`)
  expect(ref.output('shellcheck', ...scripts)).toBe('')
  const local = workflow.replace(/OWNER\/countersign(\S+)@COMMIT/, '.$1')
  ref.write({ '.github/workflows/scan.yaml': local }).output('git', 'init')
  expect(ref.output('actionlint')).toBe('')
})
