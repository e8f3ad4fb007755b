import { describe, expect, test } from 'vitest'
import type { EngineCall } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { BROKEN, checks, matching, validate, when } from './setup.ts'

describe('an update of an object that fails a policy', () => {
  const pod = (metadata: JsonObject = {}, spec: JsonObject = {}, rest: JsonObject = {}) => ({
    metadata: { name: 'web', finalizers: ['a', 'b'], labels: { team: 'x' }, ...metadata },
    spec: { hostIPC: true, priority: 1, containers: [{ name: 'app', image: 'nginx' }], ...spec },
    ...rest,
  })
  const IPC = '!object.spec.hostIPC'
  const STATE = checks(`${IPC} && object.spec.priority > 0`)
  const RELEASED = { finalizers: ['b'], resourceVersion: '2', managedFields: [{ manager: 'gc' }] }
  const LABELLED = pod({ labels: { team: 'y' } })
  const isAllowed = async (spec: object, object: JsonObject, call?: Partial<EngineCall>) =>
    (
      await validate(
        [validatingDocument(spec)],
        { operation: 'UPDATE', object, oldObject: pod() },
        call,
      )
    ).allowed

  /** Policies that are not decided by the state of the object alone. */
  const ABOUT_REQUESTS: [string, object][] = [
    ['denies every update', checks('false')],
    ['denies whatever matches', { ...when("object.metadata.name == 'web'"), ...checks('false') }],
    [
      'matches updates only',
      { ...matching({ operations: ['UPDATE'], resources: ['pods'] }), ...STATE },
    ],
    ['reads the old object', checks(`${IPC} || !oldObject.spec.hostIPC`)],
    ['reads it through the request', checks(`${IPC} || !request.oldObject.spec.hostIPC`)],
    [
      'reads it with a leading dot',
      checks(`${IPC} || [1].all(oldObject, !.oldObject.spec.hostIPC)`),
    ],
    [
      'reads the user with one',
      checks(`${IPC} || [1].all(request, .request.userInfo.username == 'admin')`),
    ],
    ['reads the operation', checks(`${IPC} || request.operation == 'CREATE'`)],
    ['looks for it in a list', checks(`${IPC} || request.operation in ['CREATE', 'DELETE']`)],
    ['reads it in a condition', { ...when("request.operation == 'UPDATE'"), ...STATE }],
    ['reads the user', checks(`${IPC} || request.userInfo.username == 'admin'`)],
    [
      'reads the user in a variable',
      {
        variables: [{ name: 'r', expression: 'request' }],
        ...checks(`${IPC} || variables.r.userInfo.username == 'admin'`),
      },
    ],
    ['reads the time', checks(`${IPC} || time.now() < timestamp('1960-01-01T00:00:00Z')`)],
    [
      'reads the cluster',
      checks(`${IPC} || resource.Get('v1', 'configmaps', 'a', 'b').data.open == 'yes'`),
    ],
    ['reads the namespace', checks(`${IPC} || namespaceObject.metadata.name == 'lab'`)],
  ]

  test.each(ABOUT_REQUESTS)('is judged by a policy that %s', async (_, spec) => {
    expect(await isAllowed(spec, LABELLED)).toBe(false)
    expect(await isAllowed(spec, pod({ ...RELEASED, annotations: { a: 'b' } }))).toBe(false)
  })

  test.each<[string, object]>([
    ...ABOUT_REQUESTS,
    ['reads finalizers', checks("'a' in object.metadata.finalizers && false")],
    ['reads the whole object', checks('object == null')],
  ])(
    'passes a policy that %s, if it only removes finalizers or changes nothing',
    async (_, spec) => {
      const { finalizers: _all, ...metadata } = pod().metadata
      for (const object of [pod(RELEASED), { ...pod(), metadata }, pod()])
        expect(await isAllowed(spec, object)).toBe(true)
    },
  )

  test.each<[string, JsonObject]>([
    ['adds a finalizer', pod({ finalizers: ['a', 'b', 'c'] })],
    ['replaces two finalizers by another', pod({ finalizers: ['c'] })],
    ['reorders them', pod({ finalizers: ['b', 'a'] })],
    ['removes one and changes the spec', pod(RELEASED, { priority: 2 })],
    ['removes one and a label', pod({ ...RELEASED, labels: {} })],
    ['removes one and adds an owner', pod({ ...RELEASED, ownerReferences: [{ name: 'x' }] })],
    ['removes one and adds a status', pod(RELEASED, {}, { status: { phase: 'Failed' } })],
    ['removes one and sets spec.finalizers', pod(RELEASED, { finalizers: [] })],
    ['changes managedFields alone', pod({ managedFields: [] })],
  ])('is judged if it %s', async (_, object) => {
    expect(await isAllowed(checks('false'), object)).toBe(false)
  })

  test.each<[string, object, JsonObject, boolean]>([
    ['passes with a label that is not read', STATE, LABELLED, true],
    [
      'passes with an image that is not read',
      STATE,
      pod({}, { containers: [{ name: 'app', image: 'b' }] }),
      true,
    ],
    [
      'passes a policy that spares deletions',
      checks(`request.operation == 'DELETE' || ${IPC}`),
      LABELLED,
      true,
    ],
    [
      'is denied with a field that is read, although the old object failed too',
      STATE,
      pod({}, { priority: 2 }),
      false,
    ],
    [
      'is denied with a field that a condition reads',
      { ...when("object.metadata.labels.team == 'y'"), ...STATE },
      LABELLED,
      false,
    ],
    [
      'is denied with a label that selects it',
      { ...matching({}, { objectSelector: { matchLabels: { team: 'y' } } }), ...STATE },
      LABELLED,
      false,
    ],
    [
      'is denied with a field that is read with a leading dot',
      checks(`${IPC} || .object.metadata.labels.team == 'x'`),
      LABELLED,
      false,
    ],
    [
      'is denied with a field under a computed key',
      checks("['spec', 'metadata'].all(k, size(object[k]) == 0)"),
      LABELLED,
      false,
    ],
  ])('%s', async (_, spec, object, expected) => {
    expect(await isAllowed(spec, object)).toBe(expected)
  })

  test.each([
    ['ephemeralcontainers', ['pods/ephemeralcontainers'], false],
    ['ephemeralcontainers', ['*/ephemeralcontainers'], false],
    ['ephemeralcontainers', ['pods', 'pods/ephemeralcontainers'], false],
    ['resize', ['pods/*'], false],
    ['status', ['pods/status'], false],
    ['status', ['pods/*'], true],
  ])('to %s, under a policy on %j, is allowed: %s', async (subResource, resources, expected) => {
    const spec = {
      ...matching({ operations: ['*'], resources }),
      ...checks("'debug' in object.metadata.labels"),
    }
    const { allowed } = await validate([validatingDocument(spec)], {
      operation: 'UPDATE',
      subResource,
      requestSubResource: subResource,
      object: pod({}, {}, { status: { phase: 'Running' } }),
      oldObject: pod(),
    })
    expect(allowed).toBe(expected)
  })

  test.each([
    ['is denied if the policy forbids it', 'prod', 50, false],
    ['is denied even if it keeps the number', 'prod', 1, false],
    ['passes if the policy allows it', 'lab', 50, true],
  ])('through kubectl scale %s', async (_, namespace, replicas, expected) => {
    const spec = {
      ...matching({ apiGroups: ['apps'], resources: ['deployments', 'deployments/scale'] }),
      ...checks("request.kind.kind != 'Scale' || object.metadata.namespace != 'prod'"),
    }
    const { allowed } = await validate([validatingDocument(spec)], {
      kind: { group: 'autoscaling', version: 'v1', kind: 'Scale' },
      resource: { group: 'apps', version: 'v1', resource: 'deployments' },
      subResource: 'scale',
      operation: 'UPDATE',
      object: { metadata: { namespace }, spec: { replicas } },
      oldObject: { metadata: { namespace }, spec: { replicas: 1 } },
    })
    expect(allowed).toBe(expected)
  })

  describe('as a ReplicaSet', () => {
    const REVISION = 'deployment.kubernetes.io/revision'
    const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', controller: true }
    const replicaSet = (replicas: number, metadata: JsonObject = {}, spec: JsonObject = {}) => ({
      metadata: { name: 'web-1', ownerReferences: [owner], generation: replicas, ...metadata },
      spec: { replicas, template: pod(), ...spec },
    })
    const isUpdateAllowed = async (spec: object, object: JsonObject) => {
      const { allowed } = await validate([validatingDocument(spec)], {
        kind: { group: 'apps', version: 'v1', kind: 'ReplicaSet' },
        resource: { group: 'apps', version: 'v1', resource: 'replicasets' },
        operation: 'UPDATE',
        object,
        oldObject: replicaSet(2),
      })
      return allowed
    }
    const USER = checks(`${IPC} || request.userInfo.username == 'admin'`)

    test.each(ABOUT_REQUESTS.filter(([name]) => name !== 'denies whatever matches'))(
      'passes a policy about Pods that %s only if it is scaled down',
      async (_, spec) => {
        expect(await isUpdateAllowed(spec, replicaSet(0))).toBe(true)
        expect(await isUpdateAllowed(spec, replicaSet(3))).toBe(false)
      },
    )

    test.each<[string, JsonObject, boolean]>([
      ['passes with a new revision', replicaSet(2, { annotations: { [REVISION]: '3' } }), true],
      [
        'passes with that and fewer replicas',
        replicaSet(1, { annotations: { [REVISION]: '3' } }),
        true,
      ],
      [
        'is denied with that and more replicas',
        replicaSet(3, { annotations: { [REVISION]: '3' } }),
        false,
      ],
      [
        'is denied with another annotation',
        replicaSet(1, { annotations: { 'deployment.kubernetes.io/x': '' } }),
        false,
      ],
      ['is denied with a label', replicaSet(1, { labels: { a: 'b' } }), false],
      ['is denied with another owner', replicaSet(1, { ownerReferences: [] }), false],
      ['is denied with another template', replicaSet(0, {}, { template: LABELLED }), false],
    ])('%s', async (_, object, expected) => {
      expect(await isUpdateAllowed(USER, object)).toBe(expected)
    })

    const both = matching({ apiGroups: ['', 'apps'], resources: ['pods', 'replicasets'] })
    test.each<[string, object, boolean]>([
      ['passes a policy that lists Pods too', both, true],
      [
        'is denied by a policy about ReplicaSets alone',
        matching({ apiGroups: ['apps'], resources: ['replicasets'] }),
        false,
      ],
      [
        'is denied by a policy whose condition skips Pods',
        { ...both, ...when("request.kind.kind != 'Pod'") },
        false,
      ],
      [
        'is denied if it is unknown whether the Pods match',
        { ...both, ...when(`request.kind.kind != 'Pod' || ${BROKEN}`) },
        false,
      ],
    ])('that is scaled down %s', async (_, spec, expected) => {
      expect(await isUpdateAllowed({ ...checks('false'), ...spec }, replicaSet(0))).toBe(expected)
    })
  })

  describe('as a custom workload', () => {
    const rollout = (metadata: JsonObject = {}, template: JsonObject = pod(), replicas = 1) => ({
      metadata: { ...pod().metadata, ...metadata },
      spec: { replicas, template },
    })
    const USER = checks(`${IPC} || request.userInfo.username == 'admin'`)
    const IMAGE = { containers: [{ name: 'app', image: 'b' }] }
    test.each<[string, object, JsonObject, boolean]>([
      ['passes if it only removes a finalizer', USER, rollout(RELEASED), true],
      ['passes if it is scaled', STATE, rollout({}, pod(), 2), true],
      ['passes if it removes its template', STATE, rollout({}, {}), true],
      ['is denied with an image in no template', STATE, rollout({}, { image: 'b' }), false],
      ['passes with an image that is not read', STATE, rollout({}, pod({}, IMAGE)), true],
      ['is denied with a field that is read', STATE, rollout({}, pod({}, { priority: 2 })), false],
      ['is denied if a policy reads the user', USER, rollout({}, pod(), 2), false],
      ["is denied if it removes a template's finalizer", USER, rollout({}, pod(RELEASED)), false],
      [
        'is denied with a new name for its Pods',
        checks(`${IPC} || request.name == 'web'`),
        rollout({}, pod({ name: 'other' })),
        false,
      ],
      [
        'is denied with another template',
        STATE,
        { ...rollout(), spec: { ...rollout().spec, canary: pod() } },
        false,
      ],
    ])('%s', async (_, spec, object, expected) => {
      const autogen = { podControllers: { controllers: ['rollouts.v1alpha1.argoproj.io'] } }
      const group = { group: 'argoproj.io', version: 'v1alpha1' }
      const [kind, resource] = [
        { ...group, kind: 'Rollout' },
        { ...group, resource: 'rollouts' },
      ]
      const { allowed } = await validate([validatingDocument({ ...spec, autogen })], {
        ...{ kind, requestKind: kind, resource, requestResource: resource },
        operation: 'UPDATE',
        object,
        oldObject: rollout(),
      })
      expect(allowed).toBe(expected)
    })
  })

  test('is always judged for a caller that asks for it', async () => {
    expect(await isAllowed(STATE, pod(), { forCommand: { evaluatesEveryUpdate: true } })).toBe(
      false,
    )
  })

  test.each<[string, JsonObject, boolean]>([
    ['loses the finalizer of its spec', { metadata: { name: 'shop' }, spec: {} }, true],
    [
      'gets the label that selects it',
      { metadata: { name: 'shop', labels: { env: 'prod' } }, spec: { finalizers: ['kubernetes'] } },
      false,
    ],
  ])('is handled for a Namespace that %s', async (_, object, expected) => {
    const selector = expected ? {} : { namespaceSelector: { matchLabels: { env: 'prod' } } }
    const spec = {
      ...matching({ resources: ['namespaces'] }, selector),
      ...checks(expected ? 'false' : 'has(object.metadata.annotations)'),
    }
    const { allowed } = await validate([validatingDocument(spec)], {
      kind: { group: '', version: 'v1', kind: 'Namespace' },
      resource: { group: '', version: 'v1', resource: 'namespaces' },
      name: 'shop',
      operation: 'UPDATE',
      object,
      oldObject: { metadata: { name: 'shop' }, spec: { finalizers: ['kubernetes'] } },
    })
    expect(allowed).toBe(expected)
  })
})
