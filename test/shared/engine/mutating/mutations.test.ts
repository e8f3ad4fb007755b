import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Fold } from '#cli/commands/report/fold.ts'
import { createPatch } from '#shared/admission/diff.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import { createClusterClient } from '#shared/cluster/client.ts'
import { createEngine } from '#shared/engine/engine.ts'
import { policyEvents } from '#shared/events/from-review.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { callFor } from '#test/fakes/world.ts'
import { scale } from '#test/runner/random.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { listed, load } from '#test/shared/policy/documents.ts'
import { matching, when } from '../validating/setup.ts'
import {
  about,
  configure,
  FAILING,
  inContainers,
  label,
  mark,
  mutate,
  mutating,
  patch,
  running,
} from './setup.ts'

const SPEC = { containers: [{ name: 'app', image: 'origin.test/web:1' }] }
const exception = (spec: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'spared', namespace: 'shop' },
  spec: { policyRefs: [{ kind: 'MutatingPolicy', name: 'a' }], ...spec },
})
const variable = (expression: string) => ({ variables: [{ name: 'v', expression }] })
const TRAIL = "string(object.metadata.?labels.?trail.orValue('-'))"

test.each<[string, object[], string | undefined]>([
  ['policies run by name', [mutating('b', [mark('b')]), mutating('a', [mark('a')])], 'ab'],
  ['a mutation sees the one before it', [mutating('a', [mark('1'), mark('2')])], '12'],
  [
    'an empty map stays for the next mutation',
    [
      mutating('a', [
        patch("op: 'add', path: '/metadata/labels', value: {}"),
        patch("op: 'add', path: '/metadata/labels/trail', value: 'x'"),
      ]),
    ],
    'x',
  ],
  [
    'a failed test drops only its mutation',
    [
      mutating('a', [
        mark('1'),
        patch("op: 'remove', path: '/metadata/labels'", "op: 'test', path: '/kind', value: 'Job'"),
        mark('2'),
      ]),
    ],
    '12',
  ],
  [
    'variables see the object that the policy got',
    [mutating('a', [mark('1'), label('trail', 'variables.v')], variable(TRAIL))],
    '-',
  ],
  [
    'request.object stays as it was sent',
    [
      mutating('a', [mark('a')]),
      mutating('b', [label('trail', TRAIL.replace('object', 'request.object'))]),
    ],
    '-',
  ],
  [
    'a condition reads variables and earlier results',
    [
      mutating('a', [mark('a')]),
      mutating('b', [mark('b')], { ...variable(TRAIL), ...when("variables.v == 'a'") }),
    ],
    'ab',
  ],
  [
    "a false condition wins over another's error",
    [mutating('a', [mark('a')], when('object.missing == 1', "object.metadata.name == 'other'"))],
    undefined,
  ],
  [
    'a selector sees a label of an earlier policy',
    [
      mutating('a', [mark('a')]),
      ...['b', 'c'].map((name) =>
        mutating(
          name,
          [mark(name)],
          matching({}, { objectSelector: { matchLabels: { trail: 'a' } } }),
        ),
      ),
    ],
    'ab',
  ],
  [
    'an error under Ignore drops the whole policy',
    [mutating('a', [mark('a'), FAILING], { failurePolicy: 'Ignore' }), mutating('b', [mark('b')])],
    'b',
  ],
  [
    'null removes nothing',
    [mutating('a', [mark('a'), configure('metadata: Object.metadata{labels: null}')])],
    'a',
  ],
  [
    'an exception skips its policy',
    [
      mutating('a', [mark('a')]),
      mutating('b', [mark('b')]),
      exception(when("object.metadata.name == 'web'")),
    ],
    'b',
  ],
  [
    'an exception gives values',
    [
      mutating('a', [label('trail', 'exceptions.allowedValues[0]')]),
      exception({ allowedValues: ['x'] }),
    ],
    'x',
  ],
])('%s', async (_, documents, trail) => {
  const { status, object } = await mutate(documents)
  expect([status, fieldAt(object, 'metadata', 'labels', 'trail')]).toEqual([undefined, trail])
})

describe.each([
  ['a missing field', FAILING, 'no such key: missing'],
  ['a missing path', patch("op: 'add', path: '/a/b', value: 1"), 'doc is missing path'],
  [
    'an atomic list',
    inContainers("args: ['-v']"),
    '.spec.containers[0].args; to replace them, set evaluation.useServerSideApply',
  ],
  ['an unknown field', inContainers("imag: 'a'"), 'imag: field not declared in schema'],
  ['a misnamed literal', configure('spec: Object.metadata{}'), 'expected "Object.spec"'],
  [
    'a lookup that fails',
    label('a', "string(resource.Get('v1', 'configmaps', 'shop', 'a').kind)"),
    'cannot read from the cluster',
  ],
])('%s', (_, mutation, text) => {
  test('denies under Fail', async () => {
    const { status, patch } = await mutate([mutating('a', [mark('a')]), mutating('b', [mutation])])
    expect(status?.message).toMatch(
      /^Resource: shop\/web, Kind: Pod, Errors: \[Policy b: failed to evaluate policy: /,
    )
    expect([status?.message, patch]).toEqual([expect.stringContaining(text), []])
  })

  test('is admitted under Ignore, with a warning and an audit annotation', async () => {
    const said = expect.stringContaining(text)
    expect(await mutate([mutating('a', [mutation], { failurePolicy: 'Ignore' })])).toMatchObject({
      allowed: true,
      warnings: [said],
      auditAnnotations: { 'image-policy-failed-open': said },
    })
  })
})

test('useServerSideApply replaces an atomic list, beside a field of a newer cluster', async () => {
  const policy = mutating('a', [inContainers("args: ['-v']")], {
    evaluation: { useServerSideApply: true },
  })
  const { patch } = await mutate([policy], about(running('Pod', { ...SPEC, newer: [1] })))
  expect(patch).toEqual([{ op: 'add', path: '/spec/containers/0/args', value: ['-v'] }])
})

test('a mutation can neither write nor remove the seal and the outcomes', async () => {
  const value = "{'kyverno.io/image-verification-outcomes': 'forged', 'own': 'x'}"
  const pod = running('Pod', SPEC, { annotations: { 'countersign.dev/seal': 'sent' } })
  const { object } = await mutate(
    [mutating('a', [patch(`op: 'replace', path: '/metadata/annotations', value: ${value}`)])],
    about(pod),
  )
  expect(fieldAt(object, 'metadata', 'annotations')).toEqual({
    'countersign.dev/seal': 'sent',
    own: 'x',
  })
})

test.each([
  ['a path', patch("op: 'remove', path: '/a/' + string(object.data.password)")],
  ['a value of the wrong type', configure('immutable: object.data.password')],
])("an error does not quote a Secret's value as %s", async (_, mutation) => {
  const secret = { apiVersion: 'v1', kind: 'Secret', data: { password: 'czNjcjN0' } }
  const { object: __, ...decision } = await mutate(
    [mutating('a', [mutation], matching({ resources: ['secrets'] }))],
    about(secret),
  )
  expect(decision.status?.message).toContain(ADMISSION_SAYS.couldQuoteSecret)
  expect(JSON.stringify([decision, decision.applied?.()])).not.toContain('czNjcjN0')
})

test('audit mode changes nothing, and names the policy', async () => {
  const decision = await mutate([mutating('a', [mark('a')])], {}, { pin: 'nothing' })
  expect(decision).toMatchObject({
    patch: [],
    warnings: [`${ADMISSION_SAYS.wouldBeChanged} a, but this cluster is in audit mode`],
  })
})

test.each([
  ['a change', mark('a'), { status: 'pass', action: 'allow', mutated: true }],
  ['an error', FAILING, { status: 'error', action: 'deny' }],
])('the event about %s is a result in a report', async (_, mutation, expected) => {
  const decision = await mutate([mutating('a', [mutation])])
  const review = {
    cluster: 'prod',
    request: sampleRequest(),
    decision,
    time: 0,
    ms: 1,
    deployment: '',
  }
  const fold = new Fold()
  for (const event of policyEvents({ ...review, phase: 'mutate' })) fold.add(event)
  expect(fold.results()).toMatchObject([{ policyKind: 'MutatingPolicy', ...expected }])
})

describe('autogen', () => {
  const byPatch = patch("op: 'add', path: '/spec/hostname', value: 'a'")
  const byConfiguration = configure(
    "spec: Object.spec{hostname: 'a'}, metadata: Object.metadata{finalizers: ['a']}",
  )
  const naming = (...controllers: string[]) => ({ autogen: { podControllers: { controllers } } })
  const owned = { ownerReferences: [{ kind: 'Any', name: 'a', controller: true }] }

  test.each([
    [
      'changes a template',
      [mutating('a', [byConfiguration])],
      running('Deployment', SPEC),
      ['/spec/template/spec/hostname'],
    ],
    [
      "changes a CronJob's template",
      [mutating('a', [byConfiguration])],
      running('CronJob', SPEC),
      ['/spec/jobTemplate/spec/template/spec/hostname'],
    ],
    [
      'shows the template to conditions',
      [mutating('a', [mark('a')], when("object.metadata.labels.app == 'web'"))],
      running('Job', SPEC),
      ['/spec/template/metadata/labels/trail'],
    ],
    [
      'is off with an empty list',
      [mutating('a', [byConfiguration], naming())],
      running('Deployment', SPEC),
      [],
    ],
    [
      'leaves a JSON patch to the Pods',
      [mutating('a', [byPatch])],
      running('Deployment', SPEC),
      [],
    ],
    [
      'moves a JSON patch for a named controller',
      [mutating('a', [byPatch], naming('deployments'))],
      running('Deployment', SPEC),
      ['/spec/template/spec/hostname'],
    ],
    [
      'leaves an owned ReplicaSet alone',
      [mutating('a', [byConfiguration])],
      running('ReplicaSet', SPEC, owned),
      [],
    ],
    [
      'does not spare an owned Pod',
      [mutating('a', [byPatch])],
      running('Pod', SPEC, owned),
      ['/spec/hostname'],
    ],
    [
      'follows an exception for the workload',
      [mutating('a', [byConfiguration]), exception(when("object.kind == 'Deployment'"))],
      running('Deployment', SPEC),
      [],
    ],
    [
      'follows an exception for its Pods',
      [mutating('a', [byConfiguration]), exception(when("object.metadata.labels.app == 'web'"))],
      running('Deployment', SPEC),
      [],
    ],
  ])('%s', async (_, documents, object, paths) => {
    const { status, patch } = await mutate(documents, about(object))
    expect([status, patch.map(({ path }) => path)]).toEqual([undefined, paths])
  })
})

describe('a custom resource', () => {
  const widget = {
    apiVersion: 'shop.test/v1',
    kind: 'Widget',
    metadata: { finalizers: ['a'] },
    spec: { parts: [{ id: 'a' }] },
  }
  const on = (fields: string) =>
    mutating(
      'a',
      [configure(fields)],
      matching({ apiGroups: ['shop.test'], resources: ['widgets'] }),
    )
  const addsPart = on("spec: Object.spec{parts: [Object.spec.parts{id: 'b'}]}")
  const object = (properties: object) => ({ type: 'object', properties })
  const parts = {
    type: 'array',
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['id'],
    items: object({ id: { type: 'string' } }),
  }
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.shop.test' },
    spec: {
      group: 'shop.test',
      names: { kind: 'Widget', plural: 'widgets' },
      versions: [{ name: 'v1', schema: { openAPIV3Schema: object({ spec: object({ parts }) }) } }],
    },
  }

  test.each([
    [
      'needs no schema for metadata and maps',
      [on("metadata: Object.metadata{finalizers: ['b']}, spec: Object.spec{size: 1}")],
      { object: { metadata: { finalizers: ['a', 'b'] }, spec: { parts: [{ id: 'a' }], size: 1 } } },
    ],
    [
      'merges a list by the CRD beside the policy',
      [addsPart, definition],
      { object: { spec: { parts: [{ id: 'a' }, { id: 'b' }] } } },
    ],
    [
      'is denied for a list without a CRD',
      [addsPart],
      {
        status: {
          message: expect.stringMatching(/the list .spec.parts: .+ put its CRD beside the policy/),
        },
      },
    ],
  ])('%s', async (_, documents, expected) => {
    expect(await mutate(documents, about(widget))).toMatchObject(expected)
  })

  test("merges a list by the cluster's CRD", async () => {
    const fetch = async (url: string) =>
      url.endsWith('/customresourcedefinitions/widgets.shop.test')
        ? Response.json(definition)
        : Response.error()
    const client = createClusterClient({
      server: 'https://kubernetes.test',
      token: async () => 'a',
      fetch,
      now: () => 0,
    })
    const engine = createEngine({
      policies: (await load([addsPart])).policies,
      live: () => Promise.reject(),
      context: async () => ({ cluster: () => client }),
      outcomes: { onMissing: 'verify', lifetimeMs: 1 },
      now: () => 0,
    })
    const { patch } = await engine.mutate(sampleRequest(about(widget)), callFor({ scope: 'mpol' }))
    expect(patch).toEqual([{ op: 'add', path: '/spec/parts/1', value: { id: 'b' } }])
  })

  test('a CRD that no policy needs does not load', async () => {
    expect(listed((await load([mutating('a', [mark('a')]), definition])).errors).join()).toContain(
      'CustomResourceDefinition',
    )
  })
})

test.each([
  [
    'targets do not load',
    { targetMatchConstraints: {} },
    'errors',
    'mutating existing objects is not supported',
  ],
  [
    'a mutation without its expression does not load',
    { mutations: [{ patchType: 'JSONPatch' }] },
    'errors',
    'Required value: patchType is JSONPatch',
  ],
  [
    'an expression of another type does not load',
    { mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression: 'Object{}' } }] },
    'errors',
    'JSONPatch',
  ],
  [
    'mutateExisting gets a warning',
    { evaluation: { mutateExisting: { enabled: true } } },
    'warnings',
    'only to new requests',
  ],
  [
    'a native policy is not generated',
    { autogen: { mutatingAdmissionPolicy: { enabled: true } } },
    'warnings',
    'no MutatingAdmissionPolicy',
  ],
  [
    'a rewrite without UPDATE gets a warning',
    { ...matching({ operations: ['CREATE'] }), mutations: [inContainers("image: 'a/' + c.image")] },
    'warnings',
    'add UPDATE',
  ],
] as const)('%s', async (_, spec, list, text) => {
  expect(listed((await load([mutating('a', [mark('a')], spec)]))[list]).join()).toContain(text)
})

test('the patch between any two objects turns the one into the other', async () => {
  const key = fc.constantFrom('a', 'b', '', 'a/b', '~0', 'constructor')
  const object = fc
    .object({ key, values: [fc.constantFrom(null, 1, 'a')], maxDepth: 3 })
    .map((each) => JSON.parse(JSON.stringify(each)))
  const roundTrip = fc.property(object, object, (before, after) => {
    expect(applyPatch(before, createPatch(before, after))).toEqual(after)
  })
  await fc.assert(roundTrip, { numRuns: scale(300, 60) })
})
