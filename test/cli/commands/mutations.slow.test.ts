import { describe, expect, test } from 'vitest'
import { STAND_IN } from '#cli/config/policy-settings.ts'
import { simulate } from '#cli/module/countersign.ts'
import { applying } from '#test/fakes/pod-mutations.ts'
import {
  BROKEN_PATCH,
  mutatingPolicy,
  PREPEND_CACHE,
  TAG_WIDGETS,
  WIDGET,
  WIDGET_CRD,
  webPod,
} from '#test/shared/tools/scan/mutations.ts'
import { binding, policy, validatingPolicy, yamlOf } from '#test/shared/tools/scan/scanned.ts'
import { ADD } from './mutations-setup.ts'
import { scratch } from './simulate/scratch.ts'

const REPEATS = mutatingPolicy('add', PREPEND_CACHE)
const NEEDS = validatingPolicy('needs', 'object.metadata.?labels.team.hasValue()')
const AGAIN = 'MutatingPolicy add changes its own result again'
const labels = { team: 'shop' }

describe('countersign test', () => {
  const other = webPod({ name: 'other' })
  const unpatched = { patchedResources: '' }
  test.each([
    { name: 'passes the expected object', says: '1 passed' },
    { name: 'reads keys in any case', result: { isMUtatingPolicy: true }, says: '1 passed' },
    {
      name: 'refuses a key in two spellings',
      result: { RESULT: 'skip' },
      code: 1,
      says: 'unknown field',
    },
    {
      name: 'overlooks empty values',
      patched: webPod({ labels, annotations: {}, uid: null }),
      says: '1 passed',
    },
    {
      name: 'names a difference',
      patched: webPod({ labels: { team: 'a' } }),
      code: 1,
      says: 'metadata.labels.team is "shop", expected "a"',
    },
    {
      name: 'needs no file for a resource that the policy does not match',
      policies: [{ ...ADD, spec: TAG_WIDGETS.spec }],
      result: { patchedResources: 'absent.yaml' },
      says: 'excluded',
    },
    {
      name: 'fails such a resource under --strict',
      policies: [{ ...ADD, spec: TAG_WIDGETS.spec }],
      flags: ' --strict',
      code: 1,
      says: 'does not match',
    },
    {
      name: 'warns of an object that the file lacks',
      patched: other,
      code: 1,
      says: 'is not checked',
    },
    {
      name: 'fails that on request',
      patched: other,
      result: { failOnMissingResources: true },
      code: 1,
      says: '1 failed',
    },
    {
      name: 'reports an error',
      policies: [mutatingPolicy('add', BROKEN_PATCH)],
      code: 1,
      says: 'error, expected pass',
    },
    {
      name: 'warns of a mutation that repeats',
      policies: [REPEATS],
      patched: webPod({}, 'cache.test/web:1'),
      says: AGAIN,
    },
    {
      name: 'validates the mutated object',
      policies: [ADD, NEEDS],
      result: { ...unpatched, policy: 'needs' },
      says: '1 passed',
    },
  ])(
    '$name',
    async ({
      policies = [ADD],
      patched = webPod({ labels }),
      result,
      flags = '',
      code = 0,
      says,
    }) => {
      const results = [
        { policy: 'add', result: 'pass', patchedResources: 'patched.yaml', ...result },
      ]
      const ran = await scratch({
        'policy.yaml': policies,
        'pod.yaml': [webPod()],
        'patched.yaml': [patched],
        'kyverno-test.yaml': [{ policies: ['policy.yaml'], resources: ['pod.yaml'], results }],
      }).run(`test @ --offline${flags}`)
      expect(ran).toMatchObject({ code, said: expect.stringContaining(says) })
      expect(ran.said.includes(AGAIN)).toBe(says === AGAIN)
    },
  )
})

test.each([
  ['show a change', [ADD], webPod(), 'shop'],
  ['warn of a mutation that repeats', [REPEATS], webPod(), AGAIN],
  ['merge a list by a CRD in another file', [TAG_WIDGETS], WIDGET, 'added'],
])('simulate and the module %s', async (_, policies, object, says) => {
  const files = { 'policy.yaml': policies, 'crd.yaml': [WIDGET_CRD], 'app.yaml': [object] }
  const ran = await scratch(files).simulate(
    '-f @app.yaml --existing @policy.yaml --existing @crd.yaml --offline',
  )
  expect(ran).toMatchObject({ code: 0, said: expect.stringContaining(says) })
  expect(ran.said.includes(AGAIN)).toBe(says === AGAIN)
  const report = await simulate(yamlOf(object), { with: [yamlOf(...policies), yamlOf(WIDGET_CRD)] })
  expect(report.verdict).toBe('admitted')
  expect(JSON.stringify(report)).toContain(says)
})

test('a Job keeps its generated labels after a policy has labelled its template', async () => {
  const template = { spec: { ...webPod().spec, restartPolicy: 'Never' } }
  const job = { ...webPod(), apiVersion: 'batch/v1', kind: 'Job', spec: { template } }
  const needs = policy('needs', '["team", "job-name"].all(k, k in object.metadata.labels)')
  const report = await simulate(yamlOf(job), { with: yamlOf(ADD, needs, binding('needs')) })
  expect(report.verdict).toBe('admitted')
})

describe('countersign scan', () => {
  test.each([
    ['mutates under a config', {}, 0, ''],
    ['mutates under ignoreOtherKinds too', { ignoreOtherKinds: true }, 0, ''],
    [
      'changes nothing in audit mode',
      { clusters: [{ ...STAND_IN.clusters[0], mode: 'audit' }] },
      0,
      '"verdict": ?"warn"',
    ],
  ])('%s', async (_, config, code, says) => {
    const { run } = scratch({
      'countersign.yaml': [{ ...STAND_IN, policies: 'policies', ...config }],
      'policies/all.yaml': [ADD, NEEDS],
      'app.yaml': [webPod()],
    })
    expect(await run('scan @app.yaml --config @countersign.yaml -o json')).toMatchObject({
      code,
      said: expect.stringMatching(says),
    })
  })

  test('--fix writes the fix into the right container, and no mutation', async () => {
    const sidecar =
      '[JSONPatch{op: "add", path: "/spec/containers/0", value: {"name": "side", "image": "side:latest"}}]'
    const pulls = validatingPolicy(
      'pulls',
      'object.spec.containers.all(c, c.imagePullPolicy == "Always")',
    )
    const written = yamlOf(webPod())
    const { run, read } = scratch({
      'policy.yaml': [ADD, NEEDS, mutatingPolicy('side', sidecar), pulls],
      'app.yaml': written,
    })
    await run('scan @app.yaml --policies @policy.yaml --no-project --fix')
    expect(read('app.yaml')).toBe(`${written}      imagePullPolicy: Always\n`)
  })
})

const inSpec = (fields: string) => `Object{spec: Object.spec{${fields}}}`
const WIDGETS = { apiGroups: ['example.com'], resources: ['widgets'] }

test.each([
  ['a misspelt field', inSpec('imagePullSecret: []'), {}, 'field spec.imagePullSecret,'],
  [
    'a misspelt field of an item',
    inSpec("containers: [Object.spec.containers{nme: 'a'}]"),
    {},
    'field spec.containers.nme,',
  ],
  ['a field of another kind', inSpec('replicas: 1'), {}, 'field spec.replicas,'],
  [
    'no field of one of its kinds',
    inSpec('ports: []'),
    { resources: ['pods', 'services'] },
    '0 warnings',
  ],
  [
    'no key of a map',
    "Object{metadata: Object.metadata{labels: Object.metadata.labels{a: 'b'}}}",
    {},
    '0 warnings',
  ],
  ['no field of a custom resource', inSpec('size: 1'), WIDGETS, '0 warnings'],
])('lint warns of %s in an apply configuration', async (_, expression, rule, says) => {
  const { run } = scratch({ 'a.yaml': [applying('a', expression, {}, rule)] })
  expect((await run('lint @a.yaml')).said).toContain(says)
})

test.each([
  ['advises a MutatingPolicy for a mutate rule', {}, true],
  ['does not for a rule with targets', { targets: [{ kind: 'Secret' }] }, false],
])('migrate %s', async (_, more, isAdvised) => {
  const rules = [
    { name: 'add', mutate: { patchStrategicMerge: { metadata: { labels } }, ...more } },
  ]
  const old = { ...ADD, apiVersion: 'kyverno.io/v1', kind: 'ClusterPolicy', spec: { rules } }
  const { said } = await scratch({ 'old.yaml': [old] }).run('migrate @old.yaml')
  expect(said).toContain('stays with Kyverno')
  expect(said.includes('as a MutatingPolicy')).toBe(isAdvised)
})
