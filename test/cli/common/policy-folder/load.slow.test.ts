import { describe, expect, test } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'
import { TAG_WIDGETS, WIDGET_CRD } from '#test/shared/tools/scan/mutations.ts'
import {
  AUDITING,
  chainsawTest,
  EXCEPTION,
  IGNORING,
  kustomization,
  kyvernoTest,
  LISTED,
  leaveProjects,
  POD,
  project,
  rule,
  TEST_EXCEPTION,
  TESTS,
  withVariable,
} from './folders.ts'
import {
  A,
  load,
  NAMESPACE,
  OF_TEST,
  omitted,
  RENDER,
  testDifferent,
  testNotHidden,
  withSpec,
} from './load-setup.ts'

const READY = { ...rule('a'), spec: undefined, status: { conditionStatus: { ready: true } } }
const apply = (file: string) => ({ apply: { file } })

const CHAINSAW: Files = {
  '.chainsaw-test/chainsaw-test.yaml': chainsawTest(
    apply('../a.yaml'),
    { patch: { resource: { ...rule('a'), spec: { validationActions: ['Deny'] } } } },
    { assert: { file: 'ready.yaml' } },
  ),
  '.chainsaw-test/ready.yaml': [READY],
  '.chainsaw-test/unused.yaml': [POD],
}

describe.each([
  ['no key', ''],
  ['ignoreOtherKinds', IGNORING],
])('with %s, a folder loads', (_, keys) => {
  test.each<[string, Files, string[]?]>([
    ['with a kustomization', LISTED],
    ['with a kustomization that has no kind', { ...A, 'kustomization.yml': 'resources: [a.yaml]' }],
    ['with a test', { ...LISTED, ...TESTS }],
    ["with Chainsaw's test and assertion", { ...LISTED, ...CHAINSAW }],
    [
      'with an assertion on the action of a policy',
      {
        ...LISTED,
        'e2e/chainsaw-test.yaml': chainsawTest({ assert: { file: 'denies.yaml' } }),
        'e2e/denies.yaml': [{ ...READY, spec: { validationActions: ['Deny'] } }],
      },
    ],
    [
      'with a whole policy that has a status and that a test asserts',
      {
        ...A,
        'e2e/chainsaw-test.yaml': chainsawTest({ assert: { file: 'b.yaml' } }),
        'e2e/b.yaml': [{ ...rule('b'), status: READY.status }],
      },
      ['a', 'b'],
    ],
    ["with the description of Artifact Hub's package", { ...A, 'artifacthub-pkg.yml': 'name: a' }],
    [
      'with all files of a test beside the policy',
      {
        ...A,
        'kyverno-test.yaml': kyvernoTest({
          apiVersion: undefined,
          policies: ['a.yaml'],
          variables: 'values.yaml',
          jsonPayload: 'payload.json',
          results: [{ policy: 'a', patchedResources: 'patched.yaml' }],
        }),
        'countersign-test.yaml': [{ apiVersion: 'countersign.dev/v1', kind: 'TestSettings' }],
        'values.yaml': 'namespaceSelector: []',
        'payload.json': '{ "a": 1 }',
        'pod.yaml': [POD],
        'patched.yaml': [POD],
      },
    ],
    [
      'with a policy that a test names as a resource',
      { ...A, 'tests/kyverno-test.yaml': kyvernoTest(), 'tests/pod.yaml': [rule('b')] },
      ['a', 'b'],
    ],
    [
      "with a test's exception that the kustomization lists",
      {
        ...A,
        ...TEST_EXCEPTION,
        'kustomization.yaml': kustomization(['a.yaml', 'tests/fixture.yaml']),
      },
      ['a', 'shop/exempt'],
    ],
    [
      'with a folder of exceptions that has their kustomization and their test',
      {
        ...A,
        'exceptions/e.yaml': [EXCEPTION],
        'exceptions/kustomization.yaml': kustomization(['e.yaml']),
        'exceptions/kyverno-test.yaml': kyvernoTest({ exceptions: ['e.yaml'] }),
      },
      ['a', 'shop/exempt'],
    ],
    [
      'with kustomizations in subfolders, and a policy beside them',
      {
        'one/a.yaml': [rule('a')],
        'one/kustomization.yaml': kustomization(['a.yaml']),
        'two/kustomization.yaml': kustomization(['../one']),
        'b.yaml': [rule('b')],
      },
      ['a', 'b'],
    ],
    [
      'with a kustomization that only a test builds',
      {
        ...LISTED,
        ...TESTS,
        'tests/kustomization.yaml': kustomization(['../a.yaml'], { patches: [AUDITING] }),
      },
    ],
  ])('%s', async (_, files, names = ['a']) => {
    expect(await load(files, keys)).toEqual(names)
  })
})

test('a MutatingPolicy keeps the CRD that it needs, although a test names it', async () => {
  const { at } = project({
    'a.yaml': [TAG_WIDGETS],
    'crd.yaml': [WIDGET_CRD],
    'tests/chainsaw-test.yaml': chainsawTest(apply('../crd.yaml')),
  })
  const { deployment } = await loadDeployment(at('countersign.yaml'), () => undefined)
  expect(deployment.policies[0]?.schemas).toBeDefined()
})

testNotHidden([
  ['a policy without a kind', [{ ...rule('b'), kind: undefined }], /Required value/],
  ['a policy without a spec', [{ ...rule('b'), spec: undefined }], /Required value/],
  [
    'a policy with a syntax error',
    'kind: ValidatingPolicy\nspec: [',
    /^policies\/tests\/pod.yaml:2/,
  ],
  ['a policy in a bare list', JSON.stringify([rule('b')]), /must be an object/],
  [
    'a MutatingPolicy with a misspelt group',
    [{ ...TAG_WIDGETS, apiVersion: 'policies.kyveno.io/v1' }],
    /MutatingPolicy of policies.kyveno.io/,
  ],
  ['a policy beside a Pod', [POD, rule('b')], /Pod of v1: only/],
])

test.each<[string, Files, RegExp]>([
  ['an object that no test needs', { 'ns.yaml': [NAMESPACE] }, /^policies\/ns.yaml.* Namespace/],
  [
    'a test that cannot be read',
    { 'b/kyverno-test.yaml': 'exceptions: [' },
    /b\/kyverno-test.yaml:1/,
  ],
])('%s stays an error', async (_, files, error) => {
  expect((await load({ ...A, ...TESTS, ...files })).join('\n')).toMatch(error)
})

const byChainsaw = (operation: object): Files => ({
  ...A,
  'tests/chainsaw-test.yaml': chainsawTest(operation),
  'tests/fixture.yaml': [EXCEPTION],
})
const BASE = { 'base/a.yaml': [rule('a')], 'base/kustomization.yaml': kustomization(['a.yaml']) }

testDifferent([
  ['the same without a kustomization', { ...A, ...TEST_EXCEPTION }, [OF_TEST]],
  [
    "an exception that is a test's resource",
    {
      ...A,
      'tests/kyverno-test.yaml': kyvernoTest({ resources: ['fixture.yaml'] }),
      'tests/fixture.yaml': [EXCEPTION],
    },
    [OF_TEST],
  ],
  [
    "one that only the test's own kustomization lists",
    {
      ...A,
      ...TEST_EXCEPTION,
      'tests/kustomization.yaml': kustomization(['../a.yaml', 'fixture.yaml']),
    },
    [OF_TEST],
  ],
  [
    'one that is left over in a folder of tests',
    { ...A, ...TESTS, 'tests/fixture.yaml': [EXCEPTION] },
    [OF_TEST],
  ],
  ['one that Chainsaw applies', byChainsaw(apply('fixture.yaml')), [OF_TEST]],
  ['one that matches its glob', byChainsaw(apply('f*.yaml')), [OF_TEST]],
  [
    'one that its script applies',
    byChainsaw({ script: { content: 'kubectl apply -f ./fixture.yaml' } }),
    [OF_TEST],
  ],
  [
    'an unlisted subfolder with a kustomization',
    { ...LISTED, 'old/e.yaml': [EXCEPTION], 'old/kustomization.yaml': kustomization(['e.yaml']) },
    [omitted('old/e.yaml'), RENDER],
  ],
  [
    'a namespace for all objects',
    { ...A, 'kustomization.yaml': kustomization(['a.yaml'], { namespace: 'kyverno' }) },
    [/ has namespace\./, RENDER],
  ],
  [
    'a listed policy outside the folder',
    {
      ...A,
      '../b.yaml': [rule('b')],
      'kustomization.yaml': kustomization(['a.yaml', '../b.yaml']),
    },
    [
      /may add policies .* it lists b.yaml\./,
      /build --load-restrictor LoadRestrictionsNone policies/,
    ],
  ],
  [
    'an exception of one overlay',
    {
      ...BASE,
      'prod/kustomization.yaml': kustomization(['../base']),
      'dev/kustomization.yaml': kustomization(['../base', 'e.yaml']),
      'dev/e.yaml': [EXCEPTION],
    },
    [
      omitted('dev/e.yaml', 'prod/'),
      /only one overlay of each base.* `kustomize build policies\/dev`, `kustomize build policies\/prod`$/,
    ],
  ],
  [
    'a patch in one of its parts',
    {
      ...BASE,
      'prod/kustomization.yaml': kustomization(['../base'], { patches: [AUDITING] }),
      'b.yaml': [rule('b')],
    },
    [/ has patches\./, /`\{ kustomize build policies\/prod && .* && cat policies\/b.yaml; \} > /],
  ],
])

test('a file named Kustomization counts as one', async () => {
  const files = { ...A, 'b.yaml': [rule('b')], Kustomization: 'resources: [a.yaml]' }
  expect((await load(files))[0]).toMatch(/^policies\/b.yaml is left out/)
})

test.each<[string, Files, RegExp]>([
  ['an emptied exception', { ...A, 'e.yaml': [withSpec({ images: null })] }, /list is empty/],
  ['a withdrawn exception', { ...LISTED, 'e.yaml': [EXCEPTION] }, /is left out by/],
  ['a variable', { 'a.yaml': [withVariable()] }, /has the Flux variable/],
])('a scan without a config refuses %s', async (_, files, says) => {
  const folder = project(files)
  leaveProjects(folder)
  const { code, said } = await folder.run('scan @pod.yaml --policies @policies')
  expect([code, said]).toEqual([2, expect.stringMatching(says)])
})
