// test/cluster/parts/rendered-migration.ts runs the printed commands with the real programs.
import { existsSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import type { Report } from '#cli/commands/migrate/report.ts'
import { folderWith, piped } from '#test/cli/commands/scan/folder.ts'
import {
  chart,
  component,
  ENFORCE,
  EXCEPTION,
  type Files,
  FLAGS,
  fluxKustomization,
  kustomization,
  listed,
  policy,
  toYaml,
  UNRENDERED,
  variable,
} from './repositories.ts'
import { expiring, kinds, oldException, oldPolicy } from './validate/setup.ts'
import { clusterPolicy, connaisseur, imagePolicy } from './world.ts'

async function migrate(files: Files, paths = 'p') {
  const { code, out, err } = await folderWith(files).run(`migrate ${paths} ${FLAGS} -o json`)
  expect(out, err).not.toBe('')
  const report: Report = JSON.parse(out)
  const names = report.policies.map(({ name }) => name)
  return { ...report, code, names, levels: report.notes.map(({ level }) => level) }
}

const APP = {
  'p/app/map.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n',
  ...kustomization('p/app', { resources: ['map.yaml'], namespace: 'shop' }),
}
const APP_CHART = { ...chart('p/app'), 'p/app/templates/policy.yaml': 'kind: {{ .Values.a }}\n' }
const remote = (target: object): Files => ({
  'p/a.yaml': toYaml(
    oldPolicy({ pattern: { spec: { hostPID: false } } }, {}, {}, { labels: { tier: 'base' } }),
  ),
  ...kustomization('p/prod', {
    resources: ['https://git.example/a'],
    patches: [{ target, patch: '[]' }],
  }),
})
const besidePatch = (path: string): Files => ({
  'p/a.yaml': policy(),
  'p/patch.yaml': toYaml([{ op: 'add', path, value: 1 }]),
})
const GENERATING = 'apiVersion: policies.kyverno.io/v1\nkind: GeneratingPolicy\n'

describe('input that has to be rendered', () => {
  test.each<[string, Files, string, string, ...unknown[]]>([
    ...UNRENDERED,
    ['a namespace', listed('p', { namespace: 'shop' }), 'p', 'has namespace'],
    [
      'a release of policies outside the folder',
      { ...listed('p', { bases: ['../a.yaml'] }), 'a.yaml': 'chart: kyverno-policies' },
      'p',
      'lists a.yaml, outside the input',
    ],
    [
      'a base with a policy of policies.kyverno.io',
      { ...listed('p', { bases: ['../b'] }), ...listed('b'), 'b/policy.yaml': GENERATING },
      'p',
      'lists b/policy.yaml, outside the input',
    ],
    [
      'a chart with a policy of policies.kyverno.io',
      { ...chart('p'), 'p/templates/policy.yaml': GENERATING },
      'p',
      'p is a Helm chart',
    ],
    ['a remote base patched by name', remote({ name: 'old' }), 'p', 'a policy of p/a.yaml'],
    ['a remote base patched by a pattern', remote({ name: 'o.*' }), 'p', 'a policy of p/a.yaml'],
    ['a remote base patched by label', remote({ labelSelector: 'tier=base' }), 'p', 'p/a.yaml'],
    ['a key in another case', listed('p', { Replacements: [{}] }), 'p', 'has Replacements'],
    ['a cycle', listed('p', { bases: ['.'], transformers: ['t'] }), 'p', 'has transformers'],
    [
      'a remote base, whose token is not shown',
      listed('p', { bases: ['https://a:secret@git.example/b?token=secret'] }),
      'p',
      'lists https://git.example/b\n',
    ],
    [
      'a kustomization without an extension',
      { 'p/a.yaml': policy(), 'p/Kustomization': 'resources: [a.yaml]\nnameSuffix: a' },
      'p',
      'p/Kustomization has nameSuffix',
    ],
    ['a broken kustomization', { ...listed('p'), 'p/kustomization.yaml': 'a: [' }, 'p', 'p/kust'],
  ])('%s is refused', async (_, files, paths, reason) => {
    const { code, out, err } = await folderWith(files).run(`migrate ${paths} ${FLAGS}`)
    expect([code, out, existsSync('migrated')]).toEqual([2, '', false])
    expect(err).toContain(reason)
  })

  test('each overlay gets a command, with the other paths and the flags', async () => {
    const { run } = folderWith({
      ...listed('p/base'),
      ...kustomization('p/dev', { resources: ['../base'] }),
      ...kustomization('p/prod', { resources: ['../base'], patches: ENFORCE }),
      'p/more/a/exception.yaml': EXCEPTION,
      'p/base/.chainsaw-test/ready.yaml': policy(),
      'p/tests/.kyverno-test/exception.yaml': EXCEPTION,
      'crds.json': '{}',
    })
    const { err } = await run('migrate --out p p --validate crds.json -n shop')
    const rest = '| countersign migrate - p/more crds.json --out p --validate -n shop'
    expect(err).toContain(`  kustomize build p/dev ${rest}\n  kustomize build p/prod ${rest}\n`)
  })

  test('a build of one environment is not added to the command for another', async () => {
    const overlay = { resources: ['../../base'], patches: ENFORCE }
    const { run } = folderWith({
      ...listed('p/base'),
      ...kustomization('p/prod/a', overlay),
      ...kustomization('p/staging/a', overlay),
      ...listed('p/staging/trial', {}, 'trial'),
      ...listed('p/all', {}, 'all'),
    })
    const lines = (await run('migrate p')).err.split('\n').filter((line) => line.includes(' | '))
    expect(lines.map((line) => line.match(/p\/[\w/]+/g))).toEqual([
      ['p/prod/a', 'p/all'],
      ['p/staging/a', 'p/all', 'p/staging/trial'],
    ])
  })

  test('a file that is piped in is read as it is', async () => {
    const { run } = folderWith(listed('.', { patches: ENFORCE }))
    expect((await run(`migrate - ${FLAGS}`, piped(policy()))).code).toBe(0)
  })
})

test.each<[string, Files, string, string[]]>([
  ['a kustomization that only lists', listed('p', { patches: [] }), 'p', []],
  [
    'a listing beside a test that quotes its policy',
    { ...listed('p'), 'p/test.yaml': toYaml({ kind: 'Test', assert: oldPolicy({}) }) },
    'p',
    [],
  ],
  [
    'a listing of a base that is also named',
    { ...listed('base'), ...kustomization('p', { resources: ['../base'] }) },
    'p base',
    [],
  ],
  [
    'a listing that also has a changed app',
    { ...APP, ...listed('p/rules'), ...kustomization('p', { resources: ['app', 'rules'] }) },
    'p',
    [],
  ],
  [
    'a named file that its kustomization does not list',
    { ...listed('p', { patches: ENFORCE }, 'other'), 'p/a.yaml': policy() },
    'p/a.yaml',
    [],
  ],
  ["a policy beside an app's chart", { ...APP_CHART, 'p/a.yaml': policy() }, 'p', ['note']],
  [
    "a policy beside an app's remote base",
    { ...kustomization('p/app', { resources: ['https://git.example/a'] }), 'p/a.yaml': policy() },
    'p',
    ['note'],
  ],
  [
    'a policy beside its test fixtures',
    {
      'p/a.yaml': policy(),
      'p/.chainsaw-test/ready.yaml': policy('Audit', 'ready'),
      'p/b/.kyverno-test/generated.yaml': GENERATING,
    },
    'p',
    [],
  ],
  ["a policy beside an app's JSON patch", besidePatch('/spec/replicas'), 'p', []],
  [
    'a policy beside a JSON patch for one',
    besidePatch('/spec/validationFailureAction'),
    'p',
    ['omitted'],
  ],
  ['a test folder that is named', { 'p/.kyverno-test/a.yaml': policy() }, 'p/.kyverno-test', []],
  ['a policy beside a patch for another name', remote({ name: 'web-.*' }), 'p', ['note']],
  ['a policy beside a patch for other labels', remote({ labelSelector: 'a=b' }), 'p', ['note']],
  [
    'a template without any action',
    { ...chart('p'), 'p/templates/a.yaml': policy() },
    'p/templates/a.yaml',
    [],
  ],
  [
    'a Component that nothing includes',
    { ...listed('p/a'), ...component('p/c') },
    'p',
    ['omitted'],
  ],
])('%s is migrated', async (_, files, paths, levels) => {
  expect(await migrate(files, paths)).toMatchObject({ names: ['old'], levels })
})

test.each(['p/app', 'p/app/values.yaml'])(
  "Connaisseur's values are read from %s",
  async (paths) => {
    const values = toYaml(connaisseur([{ pattern: '*:*', validator: 'deny' }]))
    const { code, names } = await migrate({ ...APP_CHART, 'p/app/values.yaml': values }, paths)
    expect([code, names.length > 0]).toEqual([0, true])
  },
)

describe('an object of Flux or Argo CD', () => {
  const argo = (source: object) =>
    toYaml({ apiVersion: 'argoproj.io/v1alpha1', kind: 'Application', spec: { sources: [source] } })
  const release = (chart: string, more = {}) =>
    toYaml({
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      spec: { chart: { spec: { chart } }, ...more },
    })
  const byLabel = [{ target: { labelSelector: 'a=b' }, patch: '[]' }]
  const ofChildren = (name: string) => {
    const value = [{ target: { name }, patch: '[]' }]
    const patch = toYaml([{ op: 'add', path: '/spec/patches', value }])
    return fluxKustomization({ path: 'x', patches: [{ target: { kind: 'Kustomization' }, patch }] })
  }
  const ofApps = [{ target: { kind: 'Deployment' }, patch: '[]' }]

  test.each<[string, string, string[]]>([
    ['that patches policies', fluxKustomization({ path: 'x', patches: ENFORCE }), ['omitted']],
    [
      'that patches their folder',
      fluxKustomization({ path: './p', patches: byLabel }),
      ['omitted'],
    ],
    ['that patches another folder', fluxKustomization({ path: 'x', patches: byLabel }), ['note']],
    ['whose children patch a policy by name', ofChildren('old'), ['omitted']],
    ['whose children patch another name', ofChildren('web'), []],
    ['that patches other kinds', fluxKustomization({ path: 'p', patches: ofApps }), []],
    ['that sets their namespace', fluxKustomization({ path: 'p', targetNamespace: 'a' }), ['note']],
    ["that sets an app's namespace", fluxKustomization({ path: '.', targetNamespace: 'a' }), []],
    [
      "that sets the namespace of the cluster's own source",
      fluxKustomization({ targetNamespace: 'a', sourceRef: { name: 'flux-system' } }),
      ['note'],
    ],
    ['that changes nothing', fluxKustomization({ path: 'p' }), []],
    ["with Argo CD's patches", argo({ path: 'x', kustomize: { patches: ENFORCE } }), ['omitted']],
    ["with Argo CD's chart of policies", argo({ chart: 'kyverno-policies' }), ['omitted']],
    ['that installs the chart of policies', release('kyverno-policies'), ['omitted']],
    ['that waits for it', release('web', { dependsOn: [{ name: 'kyverno-policies' }] }), []],
  ])('%s gets the notes $2', async (_, text, levels) => {
    const files = { 'p/a.yaml': policy(), 'p/kustomization.yaml': text }
    expect(await migrate(files)).toMatchObject({ names: ['old'], levels })
  })
})

describe('a Flux variable', () => {
  const image = (text: string, metadata = {}) =>
    oldPolicy({ pattern: { spec: { containers: [{ image: `${text}/*` }] } } }, {}, {}, metadata)
  const A = variable('a')
  const exception = oldException({
    match: { any: [{ resources: { kinds: ['Pod'], namespaces: [A] } }] },
  })
  const pods = { match: kinds('Pod') }
  const autogen = { annotations: { 'pod-policies.kyverno.io/autogen-controllers': A } }
  const action = { validationFailureAction: variable('a:=Audit') }

  test.each<[string, object[], string]>([
    ['a pattern', [image(A)], 'spec.rules[0].validate.pattern.spec.containers[0].image'],
    ['a default', [image(variable('a:=b'))], 'image'],
    ['an escape', [image(`$${A}`)], 'image'],
    ['a key', [oldPolicy({ pattern: { metadata: { labels: { [A]: 'x' } } } })], 'labels'],
    ['the action', [oldPolicy({ deny: {} }, {}, action)], 'spec.validationFailureAction'],
    ['the namespace', [image('b', { namespace: A })], 'metadata.namespace'],
    ['the autogen annotation', [image('b', autogen)], 'autogen-controllers'],
    ['an exception', [image('b'), exception], 'spec.match.any[0].resources.namespaces[0]'],
    ['the rules of an exception', [image('b'), oldException(pods, [A])], 'ruleNames[0]'],
    ['the policy of an exception', [image('b'), oldException(pods, ['*'], A)], 'policyName'],
    ['the namespace of an exception', [image('b'), expiring({ namespace: A })], 'namespace'],
    ['verifyImages', [clusterPolicy({ imageReferences: [A] })], 'imageReferences[0]'],
    ['a ClusterImagePolicy', [imagePolicy('**', { mode: A })], 'spec.mode'],
    ["Connaisseur's values", [connaisseur([{ pattern: A }])], 'application.policy[0].pattern'],
  ])('in %s omits it', async (_, documents, path) => {
    const text = documents.map(toYaml).join('---\n')
    const { code, names, notes, hints } = await migrate({ 'p/a.yaml': text })
    expect([code, names.filter((name) => !name.startsWith('policy-controller'))]).toEqual([1, []])
    expect(notes).toContainEqual(
      expect.objectContaining({ variable: 'a', path: expect.stringContaining(path) }),
    )
    expect(hints[0]).toContain(`flux envsubst --strict < p/a.yaml | countersign migrate - ${FLAGS}`)
  })

  test.each<[string, object]>([
    ['an export', image(A, { uid: '1' })],
    [
      'a policy that opts out',
      image(A, { annotations: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' } }),
    ],
    ['a description', image('b', { annotations: { description: A } })],
  ])('is plain text in %s', async (_, document) => {
    expect(await migrate({ 'p/a.yaml': toYaml(document) })).toMatchObject({ code: 0, notes: [] })
  })

  test.each<[string, object]>([
    ['rule', oldException(pods, [`other-${A}`])],
    ['policy', oldException(pods, ['*'], `other-${A}`)],
  ])('in an exception leaves a %s alone that it cannot name', async (_, document) => {
    const files = { 'p/a.yaml': policy(), 'p/b.yaml': toYaml(document) }
    expect(await migrate(files)).toMatchObject({ code: 1, names: ['old'] })
  })

  test('leaves the other rules of its policy alone', async () => {
    const [first, second] = [image(A), image('b')]
    const rules = [...first.spec.rules, { ...second.spec.rules[0], name: 'plain' }]
    const { names } = await migrate({ 'p/a.yaml': toYaml({ ...first, spec: { rules } }) })
    expect(names).toEqual(['old-plain'])
  })
})

test('a second run names the files that only the first one wrote, and keeps them', async () => {
  const { run } = folderWith({
    'p/a.yaml': policy(),
    'p/b.yaml': EXCEPTION,
    'migrated/policies/mine.yaml': policy(),
  })
  const file = 'migrated/policies/exception_kyverno_legacy.yaml'
  const hint = `An earlier run wrote 1 file that this run does not. Delete it before you copy the policies, unless you migrated it from other input: ${file}`
  expect((await run(`migrate p ${FLAGS}`)).out).not.toContain('An earlier run')
  const again = 'migrate p --validate --kyverno-version 1.18 --ignore-exceptions --overwrite'
  expect(await run(again)).toMatchObject({ code: 0, out: expect.stringContaining(`${hint}\n`) })
  expect(JSON.parse((await run(`${again} -o json`)).out).hints).toContain(hint)
  expect(existsSync(file)).toBe(true)
})

test('the output of an earlier run need not be listed by the kustomization above it', async () => {
  const { run } = folderWith({ ...listed('p', { bases: ['b.yaml'] }), 'p/b.yaml': EXCEPTION })
  expect((await run(`migrate p --out p/migrated ${FLAGS}`)).code).toBe(0)
  expect(await run(`migrate p ${FLAGS}`)).toMatchObject({ code: 0 })
})
