import { describe, expect, test } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { CONFIG } from '#test/cli/commands/saved-project.ts'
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

/** The names of the policies and exceptions, or else the errors. */
async function load(files: Files, keys = ''): Promise<string[]> {
  const { at } = project(files, keys)
  try {
    const { deployment } = await loadDeployment(at('countersign.yaml'), () => undefined)
    const all = deployment.policies.flatMap((each) => [each, ...each.exceptions])
    return [...new Set(all.map(({ name }) => name))]
  } catch (thrown) {
    return toAdmissionError(thrown, 'loading').errors.map(({ path, message }) =>
      `${path} ${message}`.replaceAll(at('/'), ''),
    )
  }
}

const A = { 'a.yaml': [rule('a')] }
const READY = { ...rule('a'), spec: undefined, status: { conditionStatus: { ready: true } } }
const LEGACY = { apiVersion: 'kyverno.io/v1', kind: 'ClusterPolicy', spec: { rules: [] } }
const NAMESPACE = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } }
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

test.each<[string, Files[string], RegExp]>([
  ['a policy of another engine', [LEGACY], /ClusterPolicy of kyverno.io\/v1: only/],
  ['a misspelt kind', [{ ...rule('b'), apiVersion: 'v1', kind: 'ValidatingPolcy' }], /Polcy/],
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
])('a test does not hide %s', async (_, content, error) => {
  expect((await load({ ...A, ...TESTS, 'tests/pod.yaml': content })).join('\n')).toMatch(error)
})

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

const OF_TEST =
  /^policies\/tests\/fixture.yaml has an exception that the test policies\/tests\/\w+-test/
const RENDER =
  /The folder policies differs .* run `kustomize build policies > rendered-policies.yaml`.* again after each change$/
const omitted = (file: string, by = '') =>
  new RegExp(`^policies/${file} is left out by policies/${by}kustomization.yaml`)
const byChainsaw = (operation: object): Files => ({
  ...A,
  'tests/chainsaw-test.yaml': chainsawTest(operation),
  'tests/fixture.yaml': [EXCEPTION],
})
const BASE = { 'base/a.yaml': [rule('a')], 'base/kustomization.yaml': kustomization(['a.yaml']) }

const DIFFERENT: [string, Files, RegExp[]][] = [
  ["a test's exception", { ...LISTED, ...TEST_EXCEPTION }, [OF_TEST, RENDER]],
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
  ['an unlisted policy', { ...LISTED, 'b.yaml': [rule('b')] }, [omitted('b.yaml'), RENDER]],
  [
    'an unlisted subfolder with a kustomization',
    { ...LISTED, 'old/e.yaml': [EXCEPTION], 'old/kustomization.yaml': kustomization(['e.yaml']) },
    [omitted('old/e.yaml'), RENDER],
  ],
  [
    'a patch',
    { ...A, 'kustomization.yaml': kustomization(['a.yaml'], { patches: [AUDITING] }) },
    [/^policies\/kustomization.yaml may change policies.* has patches\./, RENDER],
  ],
  [
    'a namespace for all objects',
    { ...A, 'kustomization.yaml': kustomization(['a.yaml'], { namespace: 'kyverno' }) },
    [/ has namespace\./, RENDER],
  ],
  [
    'a remote base',
    { ...A, 'kustomization.yaml': kustomization(['a.yaml', 'https://me:secret@git.test/more']) },
    [/may add policies .* lists https:\/\/git.test\/more\./, RENDER],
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
]

test.each(DIFFERENT)(
  'a folder with %s is refused, whatever is ignored',
  async (_, files, errors) => {
    // The advice on rendering is part of the one error.
    const expected = [expect.stringMatching(errors.map(({ source }) => source).join('.*'))]
    expect(await load(files)).toEqual(expected)
    expect(await load(files, IGNORING)).toEqual(expected)
  },
)

test('a file named Kustomization counts as one', async () => {
  const files = { ...A, 'b.yaml': [rule('b')], Kustomization: 'resources: [a.yaml]' }
  expect((await load(files))[0]).toMatch(/^policies\/b.yaml is left out/)
})

test('ignoreOtherKinds skips no kind that Countersign runs', async () => {
  const files = { ...A, 'b.yaml': [TAG_WIDGETS, WIDGET_CRD, NAMESPACE, LEGACY] }
  expect((await load(files, IGNORING)).sort()).toEqual(['a', 'tag'])
})

const withSpec = (more: object) => ({ ...EXCEPTION, spec: { ...EXCEPTION.spec, ...more } })

test("a config with only the required keys refuses a team's exception that may apply everywhere", async () => {
  const byName = [{ name: 'web', expression: "object.metadata.name == 'web'" }]
  const { at, write } = project({ ...A, 'e.yaml': [withSpec({ matchConditions: byName })] })
  write('countersign.yaml', CONFIG)
  await expect(loadDeployment(at('countersign.yaml'), () => undefined)).rejects.toMatchObject({
    errors: [{ message: expect.stringContaining('may apply outside namespace shop') }],
  })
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
