import { describe, expect, test } from 'vitest'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { createKyvernoJudge } from '#shared/tools/scan/kyverno/judge.ts'
import { formatField } from '#shared/tools/scan/names.ts'
import type { ScanPorts } from '#shared/tools/scan/ports.ts'
import { formatBaseline } from '#shared/tools/scan/suppressions/baseline.ts'
import { POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'
import { manifest } from '#test/shared/tools/apiserver/input/manifests.ts'
import { scanned, yamlOf } from '../scanned.ts'

const GOOD = 'good.test/web:1'
const BAD = 'bad.test/web:1'
const DIGEST = `sha256:${'a'.repeat(64)}`
const SIGNED = 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)'
const OURS = "images.containers.all(i, i.startsWith('good.test/'))"
const ADMIN = "request.userInfo.username == 'admin'"
const RULE = { ...POD_RULE, resources: ['pods'] }
const IMAGE = 'spec.containers[0].image'

const switched = (on: object = {}) => ({
  validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false, ...on },
})
const PINS = switched({ mutateDigest: true, verifyDigest: true })

/** Without autogen, which triples the time to compile. */
function checking(expressions: string | string[], spec: object = {}, name = 'p') {
  const validations = [expressions].flat().map((expression) => ({ expression }))
  return policyDocument({ ...switched(), validations, ...spec }, name)
}

const when = (...expressions: string[]) => ({
  matchConditions: expressions.map((expression, at) => ({ name: `c${at}`, expression })),
})
const selecting = (matchLabels: object) => ({
  matchConstraints: { resourceRules: [POD_RULE], namespaceSelector: { matchLabels } },
})
const specOf = (images: string[]) => ({
  containers: images.map((image, at) => ({ name: `c${at}`, image })),
})
const pod = (...images: string[]) => manifest('v1', 'Pod', 'web', { spec: specOf(images) })
const labelled = (object: object, labels: object, name = 'web') => ({
  ...object,
  metadata: { name, labels },
})
const namespace = (labels: object) => labelled(manifest('v1', 'Namespace', ''), labels, 'default')
const exception = (spec: object = {}) =>
  manifest('policies.kyverno.io/v1', 'PolicyException', 'e', {
    spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'p' }], ...spec },
  })
const stored = (object: object) => ({ old: [{ name: 'old.yaml', text: yamlOf(object) }] })
const DEPLOYMENT = manifest('apps/v1', 'Deployment', 'web', {
  spec: {
    selector: { matchLabels: { a: 'b' } },
    template: { metadata: { labels: { a: 'b' } }, spec: specOf([GOOD, BAD]) },
  },
})
const ROLLOUT = { ...DEPLOYMENT, apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' }
const ROLLOUTS = manifest(
  'apiextensions.k8s.io/v1',
  'CustomResourceDefinition',
  'rollouts.argoproj.io',
  {
    spec: {
      group: 'argoproj.io',
      scope: 'Namespaced',
      names: { kind: 'Rollout', plural: 'rollouts' },
      versions: [
        {
          name: 'v1alpha1',
          served: true,
          storage: true,
          schema: {
            openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
          },
        },
      ],
    },
  },
)
const FOR_ROLLOUTS = {
  matchConstraints: { resourceRules: [RULE] },
  autogen: { podControllers: { controllers: ['rollouts.v1alpha1.argoproj.io'] } },
}
const LOOKUP = "resource.Get('v1', 'configmaps', 'default', 'c').data.ok == 'yes'"
const LIST = "size(resource.List('v1', 'configmaps', 'default').items) == 1"
const CONFIG_MAP = manifest('v1', 'ConfigMap', 'c', { data: { ok: 'yes' } })
const UNLABELLED = '!has(object.metadata.labels)'
const REQUIRING = checking('true', switched({ required: true }))

type Row = [
  name: string,
  cluster: object[],
  expected: string,
  more?: Partial<ScanInput> & { object?: object },
]

const TABLES: Record<string, Row[]> = {
  validations: [
    ['the manifest alone can pass', [checking(OURS)], 'pass'],
    ['a signature is unknown', [checking(SIGNED)], `unknown validations[0] ${IMAGE}`],
    [
      'failurePolicy Ignore makes no pass of it',
      [checking(SIGNED, { failurePolicy: 'Ignore' })],
      `unknown validations[0] ${IMAGE}`,
    ],
    ['a signature that cannot matter is not needed', [checking(`${SIGNED} || ${OURS}`)], 'pass'],
    [
      'every failure is shown, also after a signature',
      [checking([SIGNED, OURS, 'false'], PINS)],
      `unknown validations[0] ${IMAGE}; fail validations[1] ${IMAGE}; fail validations[2]`,
      { object: pod(BAD) },
    ],
    [
      'an error fails, also beside an unknown',
      [checking([SIGNED, 'object.spec.nope == 1'])],
      `unknown validations[0] ${IMAGE}; fail validations[1]`,
    ],
    [
      'a broken audit annotation fails',
      [
        checking('true', {
          auditAnnotations: [{ key: 'a', valueExpression: 'string(object.nope)' }],
        }),
      ],
      'fail auditAnnotations',
    ],
    ['Audit warns', [checking('false', { validationActions: ['Audit'] })], 'warn validations[0]'],
    [
      'autogen names the one image of a Deployment',
      [checking(OURS, { matchConstraints: { resourceRules: [RULE] } })],
      'fail validations[0] spec.template.spec.containers[1].image',
      { object: DEPLOYMENT },
    ],
    [
      'without autogen its Pod does',
      [checking(OURS, { autogen: { podControllers: { controllers: ['jobs'] } } })],
      'fail validations[0] spec.template.spec.containers[1].image via Pod',
      { object: DEPLOYMENT },
    ],
    [
      'an extracted image is found by its text',
      [
        checking("images.own.all(i, i == 'x')", {
          images: [{ name: 'own', expression: '[object.metadata.labels.tool]' }],
        }),
      ],
      'fail validations[0] metadata.labels.tool',
      { object: labelled(pod(GOOD), { tool: 'curl' }) },
    ],
    [
      'autogen judges the template of a custom workload',
      [checking(OURS, FOR_ROLLOUTS), ROLLOUTS],
      'fail validations[0] spec.template.spec.containers[1].image',
      { object: ROLLOUT },
    ],
    [
      'a custom workload with an image but no template fails',
      [checking(OURS, FOR_ROLLOUTS), ROLLOUTS],
      'fail autogen',
      { object: { ...ROLLOUT, spec: { image: GOOD } } },
    ],
    [
      'a custom workload with neither is skipped',
      [checking(OURS, FOR_ROLLOUTS), ROLLOUTS],
      'skip',
      { object: { ...ROLLOUT, spec: { workloadRef: { name: 'web' } } } },
    ],
    ['JSON mode is skipped', [checking('false', { evaluation: { mode: 'JSON' } })], 'skip'],
  ],
  digests: [
    [
      'a tag that mutate pins may not exist',
      [checking(OURS, PINS)],
      `unknown validationConfigurations.mutateDigest ${IMAGE}`,
    ],
    [
      'a pinned image needs no registry',
      [checking(OURS, PINS)],
      'pass',
      { object: pod(`${GOOD}@${DIGEST}`) },
    ],
    [
      'a tag that nothing pins fails',
      [checking(OURS, switched({ verifyDigest: true }))],
      `fail validationConfigurations.verifyDigest ${IMAGE}`,
    ],
    [
      'validations see a digest',
      [checking("images.containers.all(i, i.contains('@sha256:'))", PINS)],
      `unknown validationConfigurations.mutateDigest ${IMAGE}`,
    ],
    [
      'but not which one',
      [checking(`images.containers.all(i, i.endsWith('${DIGEST}'))`, PINS)],
      `unknown validations[0] ${IMAGE}`,
    ],
    [
      "an extractor's tag is pinned too",
      [
        checking('true', {
          ...PINS,
          images: [{ name: 'own', expression: '[object.metadata.annotations.tool]' }],
        }),
      ],
      'unknown validationConfigurations.mutateDigest metadata.annotations.tool',
      {
        object: {
          ...pod(`${GOOD}@${DIGEST}`),
          metadata: { name: 'web', annotations: { tool: BAD } },
        },
      },
    ],
    [
      'required fails if nothing verifies',
      [REQUIRING],
      `fail validationConfigurations.required ${IMAGE}`,
    ],
    [
      'a policy of the same webhook might verify',
      [REQUIRING, checking(SIGNED, {}, 'q')],
      `unknown validationConfigurations.required ${IMAGE}`,
    ],
    [
      'and so might one of another webhook',
      [REQUIRING, checking(SIGNED, { failurePolicy: 'Ignore' }, 'q')],
      `unknown validationConfigurations.required ${IMAGE}`,
    ],
    [
      'one that does not deny does not help',
      [REQUIRING, checking(SIGNED, { validationActions: ['Audit'] }, 'q')],
      `fail validationConfigurations.required ${IMAGE}`,
    ],
  ],
  exceptions: [
    ['a whole exception skips', [checking(SIGNED, PINS), exception()], 'skip'],
    [
      'an exempt tag needs no registry',
      [checking(SIGNED, PINS), exception({ images: [GOOD] })],
      'skip',
    ],
    [
      'an expired one does nothing',
      [checking('false'), exception({ expiresAt: '2020-01-01T00:00:00Z' })],
      'fail validations[0]',
    ],
    [
      'one for a user is unknown',
      [checking('false'), exception(when(`!(${ADMIN})`))],
      'unknown matchConditions',
    ],
  ],
  'the cluster': [
    [
      'labels of a missing Namespace are unknown',
      [checking('true', selecting({ env: 'prod' }))],
      'unknown matchConstraints.namespaceSelector',
    ],
    [
      'a given Namespace matches',
      [checking('true', selecting({ env: 'prod' })), namespace({ env: 'prod' })],
      'pass',
    ],
    ['or does not', [checking('false', selecting({ env: 'prod' })), namespace({})], 'skip'],
    [
      'its name is always known',
      [checking('true', selecting({ 'kubernetes.io/metadata.name': 'default' }))],
      'pass',
    ],
    [
      'namespaceObject is unknown',
      [checking('!has(namespaceObject.metadata.labels.env)')],
      'unknown validations[0]',
    ],
    [
      'a condition on it does not fail open',
      [
        checking('true', {
          ...when("namespaceObject.metadata.labels.env == 'a'"),
          failurePolicy: 'Ignore',
        }),
      ],
      'unknown matchConditions',
    ],
    ['kube-system is left out', [checking('false')], 'skip', { namespace: 'kube-system' }],
    [
      'so is a namespace with the break-glass label',
      [checking('false'), namespace({ 'countersign.dev/break-glass': 'x' })],
      'skip',
    ],
    [
      'a namespaced policy goes where the manifests go',
      [{ ...checking('false'), kind: 'NamespacedImageValidatingPolicy' }],
      'fail validations[0]',
      { namespace: 'shop' },
    ],
    ['a given object is looked up', [checking(LOOKUP), CONFIG_MAP], 'pass'],
    ['a missing one is unknown', [checking(LOOKUP)], 'unknown validations[0]'],
    [
      'unless the cluster is complete',
      [checking(LOOKUP), manifest('v1', 'ServiceAccount', 'default')],
      'fail validations[0]',
      { isComplete: true },
    ],
    ['a list may be longer', [checking(LIST), CONFIG_MAP], 'unknown validations[0]'],
    [
      'but not in a complete cluster',
      [checking(LIST), CONFIG_MAP, manifest('v1', 'ServiceAccount', 'default')],
      'pass',
      { isComplete: true },
    ],
    [
      'a default class is unknown',
      [checking('object.spec.priority == 0')],
      'unknown validations[0]',
    ],
    [
      'no HTTP service is called',
      [checking("http.Get('https://service.invalid').ok == true")],
      'unknown validations[0]',
    ],
    ['the user is unknown', [checking(`!(${ADMIN})`)], 'unknown validations[0]'],
    ['until one is named', [checking(ADMIN)], 'pass', { user: { username: 'admin' } }],
    [
      'a false condition outweighs the user',
      [checking('false', when(ADMIN, 'has(object.metadata.labels)'))],
      'skip',
    ],
  ],
  updates: [
    [
      'the stored digest is kept',
      [checking(SIGNED, PINS)],
      'skip',
      stored(pod(`${GOOD}@${DIGEST}`)),
    ],
    [
      'without the stored object every image is new',
      [checking(SIGNED)],
      `unknown validations[0] ${IMAGE}`,
      { operation: 'UPDATE' },
    ],
    [
      'a failure that was there only warns',
      [checking(UNLABELLED)],
      'warn validations[0]',
      { object: labelled(pod(GOOD), { a: 'c' }), ...stored(labelled(pod(GOOD), { a: 'b' })) },
    ],
    [
      'a new one fails',
      [checking(UNLABELLED)],
      'fail validations[0]',
      { object: labelled(pod(GOOD), { a: 'c' }), ...stored(pod(GOOD)) },
    ],
    [
      'unless the stored image may be unsigned',
      [checking([UNLABELLED, SIGNED])],
      `unknown validations[0]; unknown validations[1] ${IMAGE}`,
      { object: labelled(pod(GOOD), { a: 'c' }), ...stored(pod(GOOD)) },
    ],
  ],
}

describe.each(Object.entries(TABLES))('image policies offline: %s', (_, rows) => {
  test.for(rows)('%s', async ([, cluster, expected, { object = pod(GOOD), ...more } = {}]) => {
    const {
      faults: errors,
      objects: [found],
    } = await scanned(yamlOf(object), cluster, more)
    const findings = found?.findings
      .filter(({ policy }) => policy !== 'q')
      .map(({ verdict, check, fields, via }) =>
        [
          verdict,
          check,
          ...fields.map(({ path }) => formatField(path)),
          ...(via ? ['via', via] : []),
        ].join(' '),
      )
    expect(errors).toEqual([])
    expect(findings?.sort().join('; ') || found?.verdict).toBe(
      expected.split('; ').sort().join('; '),
    )
  })
})

describe('tags that the cluster leaves as written', () => {
  const pinning = checking(OURS, { ...PINS, matchConstraints: { resourceRules: [RULE] } }, 'q')
  const demanding = (rule: object) =>
    checking('true', {
      ...switched({ verifyDigest: true }),
      matchConstraints: { resourceRules: [rule] },
    })
  const DEPLOYMENTS = { ...RULE, apiGroups: ['apps'], resources: ['deployments'] }

  test.each([
    { cluster: { pin: 'workloads' }, rule: DEPLOYMENTS, verdict: 'unknown' },
    { cluster: { pin: 'pods' }, rule: RULE, verdict: 'unknown' },
    { cluster: { pin: 'pods' }, rule: DEPLOYMENTS, verdict: 'fail' },
    { cluster: { mode: 'audit' }, rule: DEPLOYMENTS, verdict: 'unknown' },
  ])(
    'are $verdict in $cluster for a policy that demands digests of $rule.resources',
    async (row) => {
      const { cluster, rule, verdict } = row
      const kyverno: ScanPorts['kyverno'] = (documents) =>
        createKyvernoJudge(documents, {
          load: STAND_IN_SETTINGS,
          now: 0,
          cluster: { name: 'scan', ...cluster },
        })
      const { objects } = await scanned(
        yamlOf(DEPLOYMENT),
        [pinning, demanding(rule)],
        {},
        { kyverno },
      )
      const own = objects[0]!.findings.filter(({ policy }) => policy === 'p')
      expect([...new Set(own.map((each) => each.verdict))]).toEqual([verdict])
    },
  )
})

test.each([
  [{}, 'cattle-system', 'fail'],
  [{ platform: 'rancher' }, 'cattle-system', 'skip'],
  [{ platform: 'rancher', webhooks: { safeSelectors: false } }, 'cattle-system', 'fail'],
  [{ webhooks: { safeSelectors: false } }, 'kube-system', 'fail'],
] as const)('in the cluster %j, a Pod in %s is a %s', async (cluster, namespace, verdict) => {
  const kyverno: ScanPorts['kyverno'] = (documents) =>
    createKyvernoJudge(documents, {
      load: STAND_IN_SETTINGS,
      now: 0,
      cluster: { name: 'scan', ...cluster },
    })
  const { objects } = await scanned(
    yamlOf(pod(GOOD)),
    [checking('false')],
    { namespace },
    { kyverno },
  )
  expect(objects[0]?.verdict).toBe(verdict)
})

describe('documents', () => {
  const lineOf = (text: string, part: string) =>
    text.slice(0, text.indexOf(part)).split('\n').length

  test('a finding points at its expression, and shows no stand-in digest', async () => {
    const validations = [
      { expression: '1 == 2', messageExpression: 'images.containers[0]' },
      { expression: '1 == 3' },
    ]
    const text = yamlOf(checking([], { ...PINS, validations }))
    const { objects } = await scanned(yamlOf(pod(GOOD)), text)
    expect(objects[0]?.findings).toMatchObject([
      { message: GOOD, checkPlace: { line: lineOf(text, '1 == 2') } },
      { message: 'CEL expression validation failed at index 1' },
      {
        message: 'it needs the registry; use --verify-images, or --registry FOLDER for a recording',
      },
    ])
  })

  test.each([
    ['a copy counts once', [checking('true'), checking('true')], [], ['p', 'q']],
    [
      'of two that differ neither applies',
      [checking('true'), checking('false')],
      [/p differs from the one at policies.yaml:4/],
      ['q'],
    ],
    [
      'one that does not compile leaves the others',
      [checking('nope')],
      [/^spec.validations\[0].expression: .*nope/],
      ['q'],
    ],
  ])('%s', async (_, given, messages, passed) => {
    const { faults: errors, objects } = await scanned(yamlOf(pod(GOOD)), [
      ...given,
      checking('true', {}, 'q'),
    ])
    expect(errors).toMatchObject(
      messages.map((each) => ({
        message: expect.stringMatching(each),
        place: { file: 'policies.yaml' },
      })),
    )
    expect(objects[0]?.passed).toEqual(passed)
  })
})

test('a lookup finds a scanned object of any kind', async () => {
  const check = "size(resource.List('v1', 'secrets', 'default').items) == 0"
  const text = yamlOf(pod(GOOD), manifest('v1', 'Secret', 's'))
  const { objects } = await scanned(text, [checking(check)], { isComplete: true })
  expect(objects[0]?.verdict).toBe('fail')
})

describe('an image that no image policy covers', () => {
  const covering = (host: string) =>
    checking('true', { matchImageReferences: [{ glob: `${host}.test/*` }] }, host)

  test.each<[string, object, string[], string[]]>([
    ['makes its Pod not judged', pod(BAD), ['good'], ['bad.test/web']],
    ['is found beside a covered one', DEPLOYMENT, ['good'], ['bad.test/web']],
    ['is found in a custom workload', ROLLOUT, ['good'], ['bad.test/web']],
    ['is not one that a second policy covers', pod(GOOD, BAD), ['good', 'bad'], []],
  ])('%s', async (_, object, hosts, sources) => {
    const { exitCode, coverage, objects } = await scanned(yamlOf(object), hosts.map(covering))
    expect([exitCode, coverage.notJudged]).toEqual([0, sources.length])
    expect(objects[0]?.gaps ?? []).toEqual(
      sources.map((source) => ({ reason: 'uncovered-image', source })),
    )
  })

  test.each([
    ['is known with another tag', [`bad.test/web:2@${DIGEST}`], 0],
    ['is new from another repository', [BAD, 'bad.test/db:1'], 1],
  ])('%s after a baseline', async (_, images, exitCode) => {
    const rules = [covering('good')]
    const text = formatBaseline(await scanned(yamlOf(pod(BAD)), rules))
    const report = await scanned(yamlOf(pod(...images)), rules, { baseline: { name: 'b', text } })
    expect(report.exitCode).toBe(exitCode)
  })
})
