import { describe, expect, test } from 'vitest'
import { GOOD_PRACTICES } from '#shared/tools/controls/good-practices.ts'
import { formatField } from '#shared/tools/scan/names.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import type { ControlsSummary } from '#shared/tools/scan/reports/common/controls.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { type Files, scratch } from '../simulate/scratch.ts'
import { deployment, GOOD_PRACTICE_ROWS, PARAMS, pod } from './good-practice-rows.ts'
import { POD_KINDS, wrapPod } from './objects.ts'

const PRIVILEGED = pod({ securityContext: { privileged: true } })

const params = (data: object) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'countersign-library', namespace: 'kube-system' },
  data,
})
const namespace = (name: string, labels: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name, labels },
})

/** Scans `app.yaml`. */
async function scan(files: Files, flags: string) {
  const { out, err } = await scratch(files).run(`scan @app.yaml --no-project -o json ${flags}`)
  if (out === '') throw new Error(err)
  const report: ScanReport & { summary: ControlsSummary } = JSON.parse(out)
  const getId = (name: string) => report.policies.find((each) => each.name === name)?.control
  const findings = report.objects
    .flatMap((object) => object.findings)
    .flatMap((finding) => {
      const id = getId(finding.policy)
      return id || finding.verdict !== 'warn' ? [{ ...finding, id }] : []
    })
  return { ...report, findings, ids: findings.map(({ id }) => id) }
}

describe('builtin:good-practices', () => {
  const LIBRARY = '--library builtin:good-practices'

  testVariants(GOOD_PRACTICE_ROWS, oneIn(3))('%s', async (_, manifest, failures) => {
    const files = { 'app.yaml': [manifest], 'params.yaml': [params(PARAMS)] }
    // An older API server drops image volumes.
    const { findings, exitCode } = await scan(files, `${LIBRARY} -p @params.yaml --kubernetes 1.35`)
    const expected = Object.entries(failures)
    expect(
      findings.map(({ id, fields }) => [id, fields.map(({ path }) => formatField(path))]),
    ).toEqual(expected.map(([id, field]) => [id, expect.arrayContaining([field])]))
    expect(exitCode).toBe(Math.min(expected.length, 1))
  })

  test('every control has a row that fails it', () => {
    const failed = new Set(GOOD_PRACTICE_ROWS.flatMap(([, , failures]) => Object.keys(failures)))
    expect([...failed].sort()).toEqual(GOOD_PRACTICES.map(({ id }) => id))
  })

  test.each<[string, object[]]>([
    ['no params', [namespace('default')]],
    ['params without the key', [params({ clusterAdmins: 'User:a' })]],
    ['an empty list', [params({ allowedRegistries: ' ,\n' })]],
  ])('with %s, a control that needs one is not checked', async (_, given) => {
    const files = { 'app.yaml': [pod({})], 'given.yaml': given }
    const { summary, exitCode } = await scan(files, `${LIBRARY} -p @given.yaml`)
    expect(exitCode).toBe(0)
    expect(summary.controls.find(({ id }) => id === 'GP-01')).toMatchObject({
      status: 'skip',
      passed: 0,
      reason: expect.stringContaining('allowedRegistries'),
    })
  })
})

describe('the Pod Security libraries', () => {
  const BASELINE = '--library builtin:baseline'

  testVariants(POD_KINDS, (kind) => kind === 'Pod' || kind === 'CronJob')(
    'a privileged container of a %s is found once',
    async (kind) => {
      const spec = {
        containers: [{ name: 'a', image: 'a', securityContext: { privileged: true } }],
      }
      const { findings } = await scan({ 'app.yaml': [wrapPod(kind, { spec })] }, BASELINE)
      expect(findings).toMatchObject([
        { id: 'PSB-01', verdict: 'fail', fields: [{ fix: { type: 'set', value: false } }] },
      ])
    },
  )

  testVariants<[string, string, object[], number]>(
    [
      ['a namespace that is not given', '-n shop', [], 1],
      ['a complete cluster', '-n shop --complete', [namespace('shop')], 1],
      ['kube-system', '-n kube-system', [], 0],
      [
        'a break-glass namespace',
        '-n shop',
        [namespace('shop', { 'countersign.dev/break-glass': '' })],
        0,
      ],
      ['the oldest Kubernetes', '--kubernetes 1.30', [], 1],
      ['a scan that skips the control', '--skip psb-01', [], 0],
    ],
    oneIn(3),
  )('in %s, a privileged Pod gives its exit code', async (_, flags, given, code) => {
    const report = await scan({ 'app.yaml': [...given, PRIVILEGED] }, `${BASELINE} ${flags}`)
    expect(report).toMatchObject({ exitCode: code, faults: [], counts: { unknown: 0 } })
  })

  test.each([
    ['baseline', 'restricted'],
    ['restricted', 'baseline'],
  ])('%s and %s together check each control once', async (one, other) => {
    const flags = `--library builtin:${one} --library builtin:${other}`
    const { ids, faults, policies } = await scan({ 'app.yaml': [PRIVILEGED] }, flags)
    expect([ids.sort(), faults, policies.length]).toEqual([
      ['PSB-01', 'PSR-01', 'PSR-02', 'PSR-04', 'PSR-05'],
      [],
      18,
    ])
  })

  test('--fix makes the edits that are certain', async () => {
    const securityContext = { privileged: true, procMount: 'Default' }
    const folder = scratch({ 'app.yaml': [deployment({ securityContext })] })
    const flags = `${BASELINE} --library builtin:good-practices --no-project`
    expect(await folder.run(`scan @app.yaml --fix ${flags}`)).toMatchObject({ code: 0 })
    expect(folder.read('app.yaml')).toMatch(/privileged: false.*readOnlyRootFilesystem: true/s)
  })
})

describe('the summary by control', () => {
  const FILES = { 'app.yaml': [PRIVILEGED, { ...pod({}), metadata: { name: 'b' } }] }

  test('JSON has each control, the worst first, and a score weighted by severity', async () => {
    const { summary } = await scan(FILES, '--library builtin:baseline --only PSB-01 --only PSB-12')
    // Half of 8 and all of 2, out of 10.
    expect(summary).toMatchObject({
      score: 60,
      controls: [
        { id: 'PSB-01', severity: 'critical', status: 'fail', checked: 2, passed: 1 },
        { id: 'PSB-12', severity: 'medium', status: 'pass', checked: 2, passed: 2 },
      ],
    })
  })

  test('a suppressed finding still lowers the score', async () => {
    const text = `# countersign-ignore PSB-01 until=2999-01-01 It is the node agent\nkind: Pod\napiVersion: v1\nmetadata: {name: a}\nspec: ${JSON.stringify(PRIVILEGED.spec)}\n`
    const report = await scan({ 'app.yaml': text }, '--library builtin:baseline --only PSB-01')
    expect(report).toMatchObject({ exitCode: 0, summary: { score: 0 } })
  })

  test('a scan in which no control checks anything has no score', async () => {
    const { summary } = await scan({ 'app.yaml': [namespace('a')] }, '--library builtin:baseline')
    expect(summary).toMatchObject({ outcome: 'nothing-judged' })
    expect(summary).not.toHaveProperty('score')
  })

  test.each([
    ['text', /pass \d+ controls.*fail \[critical\] countersign-privileged \(PSB-01\): 1 finding/],
    ['html', /<b>Controls<.*?PSB-01.*?critical.*?1 of 2 pass/],
  ])('%s shows it', async (format, row) => {
    const flags = `--library builtin:baseline --library builtin:good-practices -o ${format}`
    const { said } = await scratch(FILES).run(`scan @app.yaml --no-project ${flags}`)
    expect(said).toMatch(row)
    expect(said).toMatch(/GP-01.*?not checked: match condition param-allowedRegistries-is-set/)
    expect(said).toMatch(/Score: \d\d of 100, over 18 controls; 9 more applied to no object/)
  })
})

test.each([
  ['without policies', '', '--library builtin:baseline'],
  ['with an unknown library', '--library builtin:strict', 'baseline, restricted, good-practices'],
])('a scan %s ends with 2 and says what there is', async (_, flags, text) => {
  const ran = await scratch({ 'app.yaml': [pod({})] }).run(`scan @app.yaml --no-project ${flags}`)
  expect(ran).toMatchObject({ code: 2, said: expect.stringContaining(text) })
})
