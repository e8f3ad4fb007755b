import { describe, expect, test } from 'vitest'
import { WIDGETS } from '#test/cli/commands/scan/apply-methods.ts'
import { boundPolicy, DEPLOYMENT, manifest, POD, TEMPLATE, workload } from './manifests.ts'
import { read, type Settings, submit } from './submit.ts'

const settings = (data: object) => manifest('v1', 'ConfigMap', 'settings', { data })
const DEBUGGED = {
  ...POD,
  spec: { ...TEMPLATE.spec, ephemeralContainers: [{ name: 'debug', image: 'sh' }] },
}

describe('the request of a manifest', () => {
  test.each<[string, object, Settings, object]>([
    [
      'a new object is created',
      POD,
      { namespace: 'shop' },
      { operation: 'CREATE', namespace: 'shop', options: { fieldValidation: 'Strict' } },
    ],
    [
      'a dump can be created again',
      { ...POD, metadata: { name: 'web', resourceVersion: '7' } },
      {},
      { operation: 'CREATE' },
    ],
    ['a stored object is updated', POD, { cluster: read(POD) }, { operation: 'UPDATE' }],
    [
      'the old object replaces that of the cluster',
      settings({ a: '3' }),
      { cluster: read(settings({ a: '1' })), old: read(settings({ a: '2' })) },
      { oldObject: { data: { a: '2' } } },
    ],
    [
      'a patch applies to the manifest',
      settings({ a: '1' }),
      { patch: { type: 'merge', body: { data: { b: '2' } } } },
      { object: { data: { a: '1', b: '2' } } },
    ],
    ['server-side apply creates', POD, { isServerSide: true }, { operation: 'CREATE' }],
    [
      'scale takes its replicas',
      workload('Deployment', { replicas: 5 }),
      { subresource: 'scale', old: read(DEPLOYMENT) },
      { object: { kind: 'Scale', spec: { replicas: 5 } } },
    ],
    [
      'ephemeral containers are new',
      DEBUGGED,
      { subresource: 'ephemeralcontainers' },
      {
        object: DEBUGGED,
        oldObject: {
          spec: expect.not.objectContaining({ ephemeralContainers: expect.anything() }),
        },
      },
    ],
    [
      'an eviction is created',
      POD,
      { subresource: 'eviction' },
      { operation: 'CREATE', object: { kind: 'Eviction' } },
    ],
    [
      'exec connects',
      POD,
      { subresource: 'exec', body: { command: ['sh'] } },
      { operation: 'CONNECT', object: { command: ['sh'] } },
    ],
    [
      'a DELETE has its options',
      POD,
      { operation: 'DELETE', body: { gracePeriodSeconds: 0 } },
      { oldObject: POD, options: { gracePeriodSeconds: 0 } },
    ],
  ])('%s', async (_, object, input, expected) => {
    const { seen, errors, simulations } = await submit([object], input)
    expect([errors, simulations[0]?.result.status.message]).toEqual([[], ''])
    expect(seen[0]).toMatchObject(expected)
  })

  test('an update removes what only the old manifest had', async () => {
    const { simulations } = await submit([settings({ a: '1' })], {
      old: read(settings({ a: '1', b: '2' })),
    })
    expect(simulations[0]?.result.object?.data).toEqual({ a: '1' })
  })

  test('a collection is deleted once, with what the cluster holds of it', async () => {
    const named = (name: string) => manifest('v1', 'ConfigMap', name)
    const { outcomes, seen } = await submit([named('a'), named('b')], {
      cluster: read(named('c')),
      isCollection: true,
    })
    expect(outcomes).toEqual(['DELETE ConfigMap default/*'])
    expect(seen).toMatchObject(['a', 'b', 'c'].map((name) => ({ oldObject: named(name) })))
  })

  test.each<[string, object, Settings]>([
    ['add its CustomResourceDefinition', manifest('example.com/v1', 'Widget', 'a'), {}],
    ['pods has no subresource "scale"', POD, { subresource: 'scale' }],
    ['pods/exec does not support delete', POD, { subresource: 'exec', operation: 'DELETE' }],
    ['resource name may not be empty', { ...POD, metadata: {} }, { operation: 'DELETE' }],
    ['needs the old version of web', POD, { operation: 'UPDATE' }],
    ['of the old ConfigMap "settings"', POD, { old: read(settings({})) }],
    [
      'does not match the namespace "b"',
      { ...POD, metadata: { name: 'web', namespace: 'a' } },
      { namespace: 'b' },
    ],
  ])('is not sent: %s', async (message, object, input) => {
    expect(await submit([object], input)).toMatchObject({
      simulations: [],
      errors: [{ message: expect.stringContaining(message), place: { file: 'f' } }],
    })
  })
})

describe('earlier manifests', () => {
  const namespace = manifest('v1', 'Namespace', 'shop')
  const definition = manifest(
    'apiextensions.k8s.io/v1',
    'CustomResourceDefinition',
    'widgets.example.com',
    {
      spec: {
        group: 'example.com',
        scope: 'Cluster',
        names: { kind: 'Widget', plural: 'widgets' },
        versions: [
          {
            name: 'v1',
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: 'object' } },
          },
        ],
      },
    },
  )
  const limits = manifest('v1', 'LimitRange', 'small', {
    spec: { limits: [{ type: 'Pod', max: { cpu: '1' } }] },
  })

  test.each<[string, object[], Settings, string]>([
    ['a Namespace counts, with its ServiceAccount', [namespace, POD], {}, 'CREATE Pod shop/web'],
    ['nothing counts in a dry run', [namespace, POD], { dryRun: true }, '"shop" not found'],
    ['what is refused does not count', [{ ...namespace, typo: 1 }, POD], {}, '"shop" not found'],
    [
      'a CRD counts',
      [definition, manifest('example.com/v1', 'Widget', 'a')],
      {},
      'CREATE Widget a',
    ],
    ['a policy counts', [namespace, ...boundPolicy('pods', 'false'), POD], {}, 'failed expression'],
    ['a LimitRange counts', [namespace, limits, POD], {}, 'maximum cpu usage per Pod'],
    ['an object that comes twice is updated', [namespace, namespace], {}, 'UPDATE Namespace shop'],
  ])('%s', async (_, manifests, input, last) => {
    const { outcomes, errors } = await submit(manifests, {
      isComplete: true,
      namespace: 'shop',
      ...input,
    })
    expect([errors, outcomes.at(-1)]).toEqual([[], expect.stringContaining(last)])
  })
})

test.each([
  [
    'a null that the CRD does not allow',
    manifest('example.com/v1', 'Widget', 'web', { spec: { plain: null } }),
    'Widget.example.com "web" is invalid: spec.plain: Invalid value: "null": spec.plain in body must be of type string: "null"',
  ],
  [
    'a uid in a new object',
    { ...POD, metadata: { name: 'web', uid: 'abc' } },
    'Operation cannot be fulfilled on pods "web": uid mismatch: the provided object specified uid abc, and no existing object was found',
  ],
])('only server-side apply refuses %s', async (_, object, message) => {
  const cluster = read(JSON.parse(WIDGETS))
  expect((await submit([object], { cluster, isServerSide: true })).outcomes).toEqual([message])
  expect((await submit([object], { cluster })).outcomes[0]).toMatch(/^CREATE /)
})
