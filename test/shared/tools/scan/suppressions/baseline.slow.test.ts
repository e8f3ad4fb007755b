import { expect, test } from 'vitest'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { formatBaseline } from '#shared/tools/scan/suppressions/baseline.ts'
import { deployment, reported } from '../objects.ts'
import { contextPolicy, podText } from '../pods.ts'
import { about, binding, policy, scanned, yamlOf } from '../scanned.ts'

const user = contextPolicy('user', 'runAsUser', 7)
const POLICIES = [user, binding('user'), policy('always', 'true')]
const [GOOD, BAD] = ['runAsUser: 7', 'runAsUser: 0']
const POD = podText('web', [BAD, BAD])
const FIELD = '"spec.containers[*].securityContext.runAsUser"'
const TEXT = `{
  "format": "countersign.dev/baseline/v1",
  "files": {
    "app.yaml": {
      "Pod default/web": [
        {"policy":"user","check":"validations[0]","binding":"user","verdict":"fail","fields":[${FIELD},${FIELD}]}
      ]
    }
  },
  "notJudged": {
    "version": "v1",
    "files": {}
  }
}
`

const using = (text: string) => ({ baseline: { name: 'baseline.json', text } })
const staleIn = ({ notices }: ScanReport) => notices.filter(({ type }) => type === 'stale-waiver')

test.each([{}, using(TEXT)])('a baseline holds neither lines nor messages (%#)', async (more) => {
  expect(formatBaseline(await scanned(POD, POLICIES, more))).toBe(TEXT)
})

test('the order of the input does not change it', async () => {
  const one = await scanned({ a: `${POD}---\n${podText('db')}`, b: podText('b') }, POLICIES)
  const other = await scanned({ b: podText('b'), a: `${podText('db')}---\n${POD}` }, POLICIES)
  expect(formatBaseline(one)).toBe(formatBaseline(other))
})

test.each([
  ['moved lines and containers are known', `\n\n${podText('web', [GOOD, BAD, BAD])}`, {}, 0, 0],
  [
    'a Windows checkout reads it',
    { '.\\app.yaml': POD },
    using(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`),
    0,
    0,
  ],
  ['a further container is new', podText('web', [BAD, BAD, BAD]), {}, 1, 0],
  ['a further object is new', `${POD}---\n${podText('db', [BAD])}`, {}, 1, 0],
  ['another file is new, and one not scanned is not stale', { 'b.yaml': POD }, {}, 1, 0],
  ['a warning that became a failure is new', POD, using(TEXT.replace('fail', 'warn')), 1, 1],
  ['a fixed container is stale', podText('web', [GOOD, BAD]), {}, 0, 1],
  ['a deleted object is stale', podText('db', [GOOD]), {}, 0, 1],
  ['a skipped policy is not stale', POD, { skip: ['user'] }, 0, 0],
  [
    'a skipped kind is not stale',
    `${POD}---\n{apiVersion: v1, kind: Secret, metadata: {name: a}}`,
    { skipKinds: ['Pod'] },
    0,
    0,
  ],
])('%s', async (_, texts, more, exitCode, stale) => {
  const report = await scanned(texts, POLICIES, { ...using(TEXT), ...more })
  expect([report.exitCode, staleIn(report).length]).toEqual([exitCode, stale])
})

test('unknown and excepted findings are not recorded', async () => {
  const report = await scanned(`# countersign-ignore user until=2027-01-01 why\n${POD}`, [
    user,
    policy('who', "request.userInfo.username == 'ann'"),
  ])
  expect(report.counts).toMatchObject({ unknown: 1, waived: 1 })
  expect(JSON.parse(formatBaseline(report)).files).toEqual({})
  expect(() => formatBaseline({ ...report, unlisted: 1 })).toThrow('too large for a baseline')
})

const PULL_SECRET = `apiVersion: v1
kind: Secret
metadata: {name: pull}
type: kubernetes.io/dockerconfigjson
data: {.dockerconfigjson: "ENC[AES256_GCM,data:AA==,type:str]"}
sops: {mac: "ENC[AES256_GCM,data:AA==,type:str]", version: 3.13.1}
`
const onSecrets = (expression: string) => [policy('p', [expression], about(['secrets']))]

test.each([
  ['is accepted', PULL_SECRET, 'true', 0],
  ['is new under another name', PULL_SECRET.replace('pull', 'push'), 'true', 2],
  ['still fails a policy', PULL_SECRET, 'false', 1],
  ['leaves a policy undecided', PULL_SECRET, "object.data['.dockerconfigjson'] != ''", 2],
])('an encrypted Secret that a baseline lists %s', async (_, text, expression, exitCode) => {
  const before = await scanned(PULL_SECRET, onSecrets('true'))
  const after = await scanned(text, onSecrets(expression), using(formatBaseline(before)))
  expect([before.exitCode, after.exitCode]).toEqual([2, exitCode])
})

test('a baseline without coverage accepts no encrypted Secret', async () => {
  const older = using('{"format": "countersign.dev/baseline/v1", "files": {}}')
  expect((await scanned(PULL_SECRET, onSecrets('true'), older)).exitCode).toBe(2)
})

test('a known refusal that keeps an object from the policies is told', async () => {
  const text = podText('web', ['runAsUser: root'])
  const { notices, coverage, exitCode } = await scanned(
    text,
    POLICIES,
    using(formatBaseline(await scanned(text, POLICIES))),
  )
  expect(notices.map(({ message }) => message)).toContainEqual(
    expect.stringContaining('no policy was evaluated for Pod default/web'),
  )
  expect([exitCode, coverage.reasons]).toEqual([0, [{ reason: 'refused', count: 1 }]])
})

test.each([
  ['a merge conflict', TEXT.replace('  "files"', '<<<<<<<'), 'line 3'],
  ['another format', TEXT.replace('v1', 'v2'), 'its format is not'],
  ['a later list of gaps', TEXT.replace('"v1"', '"v2"'), 'notJudged.version'],
  ['an unknown verdict', TEXT.replace('fail', 'unknown'), 'Unsupported value'],
])('a baseline with %s suppresses nothing', async (_, text, why) => {
  expect(await scanned(POD, POLICIES, using(text))).toMatchObject({
    exitCode: 2,
    counts: { waived: 0 },
    faults: [{ message: expect.stringContaining(why), place: { file: 'baseline.json' } }],
  })
})

test.each(['Deny', 'Warn'])(
  "under %s, a workload's known finding hides no new one of its Pod",
  async (action) => {
    const checks = [
      "object.kind != 'Deployment' || has(object.metadata.labels)",
      '!has(object.spec.hostNetwork)',
    ]
    const rules = [
      policy('p', checks, about(['deployments', 'pods'])),
      binding('p', { validationActions: [action] }),
    ]
    const [before, after] = [yamlOf(deployment()), yamlOf(deployment({ hostNetwork: true }))]
    const since = async (earlier: string) => {
      const text = formatBaseline(await scanned(earlier, rules, { isForBaseline: true }))
      return scanned(after, rules, { ...using(text), failsOnWarnings: true })
    }
    expect([(await since(before)).exitCode, (await since(after)).exitCode]).toEqual([1, 0])
  },
)

test('a violation that a policy finds in a template and in its Pod is one finding', async () => {
  const checks = [
    "object.kind != 'Pod' || !has(object.spec.hostNetwork)",
    "object.kind == 'Pod' || !has(object.spec.template.spec.hostNetwork)",
  ]
  const text = yamlOf(deployment({ hostNetwork: true }))
  const report = await scanned(text, [policy('p', checks)], { isForBaseline: true })
  expect(reported(report)).toEqual(['fail p validations[1]'])
})

test('a known refusal that keeps a Pod from the policies is told', async () => {
  const text = yamlOf(deployment({ serviceAccountName: 'absent' }))
  const rules = [policy('p', 'false', about(['pods'])), binding('p')]
  const baseline = formatBaseline(await scanned(text, rules, { isComplete: true }))
  const { exitCode, notices } = await scanned(text, rules, { ...using(baseline), isComplete: true })
  expect(exitCode).toBe(0)
  expect(notices.map(({ message }) => message).join()).toContain("for this workload's Pod")
})

test.each([
  ['one unknown field', { stray: 1 }],
  ['an unknown field in a list', { containers: [{ name: 'a', image: 'a:1', stray: 1 }] }],
  ['several unknown fields', { stray: 1, securityContext: { 'example.com/stray': true } }],
])('an object with %s that a baseline accepts is judged without', async (_, stray) => {
  const rules = [policy('p', '!has(object.spec.hostNetwork)', about(['pods']))]
  const before = yamlOf(deployment(stray))
  const baseline = using(formatBaseline(await scanned(before, rules, { isForBaseline: true })))
  const same = await scanned(before, rules, baseline)
  const changed = await scanned(
    yamlOf(deployment({ ...stray, hostNetwork: true })),
    rules,
    baseline,
  )
  expect([same.exitCode, same.counts.waived, same.coverage.judged]).toEqual([0, 1, 1])
  expect([changed.exitCode, changed.counts.fail]).toEqual([1, 1])
})

test.each([
  ['comment', '# countersign-ignore p until=2027-01-01 why\n', []],
  [
    'exception',
    '',
    [
      {
        apiVersion: 'policies.kyverno.io/v1',
        kind: 'PolicyException',
        metadata: { name: 'e' },
        spec: {
          policyRefs: [{ kind: 'ValidatingAdmissionPolicy', name: 'p' }],
          expiresAt: '2027-01-01T00:00:00Z',
          properties: { reason: 'why' },
        },
      },
    ],
  ],
])('no %s accepts an unknown field', async (_, comment, exceptions) => {
  const text = comment + yamlOf(deployment({ stray: 1 }))
  const report = await scanned(text, [policy('p', 'false'), ...exceptions])
  expect([report.exitCode, report.counts.waived]).toEqual([1, 0])
})

const RELEASE = yamlOf({
  apiVersion: 'helm.toolkit.fluxcd.io/v2',
  kind: 'HelmRelease',
  metadata: { name: 'agent' },
})
const toSource = (name: string) => ({ type: 'kustomization', name, file: 'k.yaml' }) as const
const inOverlays = (text: string, ...names: string[]): Partial<ScanInput> => ({
  files: names.map(toSource).map((from) => ({
    name: 'app.yaml',
    text,
    rendered: { from, trace: (manifest) => ({ ...manifest, renderedFrom: from }) },
  })),
})
const UNRENDERED = { unrendered: [{ from: toSource('dev'), message: 'why' }] }
const MAP = '{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}'

test.each<[string, Partial<ScanInput>, Partial<ScanInput>, number, number]>([
  ['an overlay is known', inOverlays(RELEASE, 'dev', 'a'), inOverlays(RELEASE, 'a'), 0, 0],
  ['a further overlay is new', inOverlays(RELEASE, 'dev'), inOverlays(RELEASE, 'dev', 'a'), 1, 0],
  ['a kustomization that now renders is stale', UNRENDERED, inOverlays(MAP, 'dev'), 0, 1],
  ['lost output is new', { ...inOverlays(MAP, 'dev'), ...UNRENDERED }, UNRENDERED, 2, 1],
  ['a workload without a policy is new', {}, inOverlays(POD, 'dev'), 1, 0],
])('of what is not judged, %s', async (_, before, after, exitCode, stale) => {
  const rules = [policy('p', 'true', about(['configmaps']))]
  const text = formatBaseline(await scanned(MAP, rules, before))
  const report = await scanned(MAP, rules, { ...after, ...using(text) })
  expect([report.exitCode, staleIn(report).length]).toEqual([exitCode, stale])
})
