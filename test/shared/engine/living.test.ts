import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import {
  callFor,
  createWorld,
  type PushedImage,
  patched,
  policyText,
  requestFor,
  said,
  type World,
} from '#test/fakes/world.ts'

/** Objects after they were admitted: controllers, people and tools go on writing them. */

let world: World
let signed: PushedImage
let other: PushedImage
let unsigned: PushedImage

beforeAll(async () => {
  world = await createWorld()
  signed = await world.push('shop/signed', ['release'])
  other = await world.push('shop/other', ['release'])
  unsigned = await world.push('shop/unsigned', [])
})
afterAll(() => world.close())
beforeEach(() => world.reset())

const OWNED = { ownerReferences: [{ kind: 'Anything', name: 'maker', controller: true }] }

/** A policy about Pods, and by autogen about what makes them. */
function aboutPods({ name = 'signed', spec = '', operations = 'CREATE, UPDATE' } = {}): string {
  return policyText(world.keys, { name, spec }).replace(
    /- \{apiGroups.*\}/,
    `- {apiGroups: [""], apiVersions: [v1], operations: [${operations}], resources: [pods]}`,
  )
}

function about(group: string, resource: string, spec = ''): string {
  return policyText(world.keys, { spec }).replace(
    /- \{apiGroups.*\}/,
    `- {apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [${resource}]}`,
  )
}

function exception(expression: string): string {
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'some', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'when', expression }],
    },
  })
}

const BY_CONTROLLERS = "request.userInfo.username.startsWith('system:serviceaccount:kube-system:')"
const SKIPPED = "has(object.metadata.labels) && 'skip' in object.metadata.labels"

const KINDS = {
  Pod: 'v1',
  ReplicaSet: 'apps/v1',
  StatefulSet: 'apps/v1',
  Deployment: 'apps/v1',
  Job: 'batch/v1',
} as const
type Kind = keyof typeof KINDS

function objectOf(
  kind: Kind,
  images: Readonly<Record<string, string>>,
  { metadata = {}, spec = {} }: { metadata?: JsonObject; spec?: JsonObject } = {},
): JsonObject {
  const containers = Object.entries(images).map(([name, image]) => ({ name, image }))
  const pod = { spec: { containers } }
  return {
    apiVersion: KINDS[kind],
    kind,
    metadata: { name: 'web', namespace: 'shop', ...metadata },
    spec: kind === 'Pod' ? { containers, ...spec } : { template: pod, ...spec },
  }
}

/** Both phases of one API request, and what would be stored. */
async function write(engine: Engine, object: JsonObject, oldObject: JsonObject | null = null) {
  const operation = oldObject === null ? 'CREATE' : 'UPDATE'
  const request = (next: JsonObject): AdmissionRequest => requestFor(next, { operation, oldObject })
  const mutated = await engine.mutate(request(object), callFor())
  const stored = patched(object, mutated)
  const validated = await engine.validate(request(stored), callFor())
  return { patch: mutated.patch, stored, validated, said: said(validated) }
}

function labelled(object: JsonObject, labels: JsonObject = { a: 'b' }): JsonObject {
  return { ...object, metadata: { ...(object.metadata as JsonObject), labels } }
}

describe('what a controller owns', () => {
  test.each(['ReplicaSet', 'StatefulSet', 'Job'] as const)(
    'a %s is never patched, and left to the judgement of its Pods',
    async (kind) => {
      const engine = await world.engine([aboutPods()])
      const object = objectOf(kind, { c: unsigned.tagged }, { metadata: OWNED })
      const scaled = { ...object, spec: { ...(object.spec as JsonObject), replicas: 3 } }
      for (const old of [null, object]) {
        const { patch, said } = await write(engine, scaled, old)
        expect([patch, said]).toEqual([[], 'admitted'])
      }
      expect(world.registry.requests).toEqual([])
      const pod = await write(engine, objectOf('Pod', { c: unsigned.tagged }, { metadata: OWNED }))
      expect(pod.said).toContain('every image must be signed')
    },
  )

  test.each([
    { name: 'a policy about ReplicaSets alone', text: () => about('apps', 'replicasets') },
    {
      name: 'a policy whose conditions leave out what controllers make',
      text: () =>
        aboutPods({
          spec: '  matchConditions:\n    - {name: people, expression: "!request.userInfo.username.startsWith(\'system:\')"}',
        }),
    },
    {
      name: 'a policy that is not about the creation of Pods',
      text: () => aboutPods({ operations: 'UPDATE' }),
      old: true,
    },
  ])('$name judges them itself', async ({ text, old = false }) => {
    const engine = await world.engine([text()])
    const object = objectOf('ReplicaSet', { c: unsigned.pinned }, { metadata: OWNED })
    const before = old ? objectOf('ReplicaSet', { c: signed.pinned }) : null
    const { patch, said } = await write(engine, object, before)
    expect(patch).toEqual([])
    expect(said).toContain('every image must be signed')
  })

  test.each(['verify', 'deny'] as const)(
    'a signed one passes such a policy without a seal (onMissing: %s)',
    async (onMissing) => {
      const engine = await world.engine([about('apps', 'replicasets')], {
        outcomes: { onMissing, lifetimeMs: 120_000 },
      })
      const object = objectOf('ReplicaSet', { c: signed.pinned }, { metadata: OWNED })
      expect((await write(engine, object)).said).toBe('admitted')
    },
  )

  const unless = (expression: string) =>
    aboutPods({ spec: `  matchConditions: [{name: only, expression: "!(${expression})"}]` })

  test.each([
    { name: 'an exception for controllers', texts: () => [aboutPods(), exception(BY_CONTROLLERS)] },
    {
      name: 'a validation that trusts them',
      texts: () => [
        aboutPods().replace('(images.containers', `${BY_CONTROLLERS} || (images.containers`),
      ],
    },
    {
      name: 'a condition about a label that they add',
      texts: () => [unless("object.?metadata.labels['pod-template-hash'].hasValue()")],
    },
    {
      name: 'a condition about what owns the Pod',
      texts: () => [
        unless("object.?metadata.ownerReferences.orValue([]).exists(o, o.kind == 'ReplicaSet')"),
      ],
    },
  ])('a made-up owner does not get past $name', async ({ texts }) => {
    const object = objectOf('Deployment', { c: unsigned.pinned }, { metadata: OWNED })
    expect((await write(await world.engine(texts()), object)).said).toContain('must be signed')
  })

  test('an exception for one person leaves it to its Pods', async () => {
    const engine = await world.engine([
      aboutPods(),
      exception("request.userInfo.username == 'root'"),
    ])
    const object = objectOf('ReplicaSet', { c: signed.tagged }, { metadata: OWNED })
    expect((await write(engine, object)).said).toBe('admitted')
  })

  test('annotations that a controller copies from the owner stay as they are', async () => {
    const engine = await world.engine([aboutPods()])
    const { stored } = await write(engine, objectOf('Deployment', { c: signed.tagged }))
    const { annotations = {} } = stored.metadata as { annotations?: JsonObject }
    expect(Object.keys(annotations)).toHaveLength(2)
    const copy = objectOf(
      'ReplicaSet',
      { c: signed.pinned },
      { metadata: { ...OWNED, annotations } },
    )
    const created = await write(engine, copy)
    const updated = await write(engine, labelled(copy), copy)
    expect([created.patch, updated.patch]).toEqual([[], []])
  })
})

describe('an UPDATE without a new image', () => {
  const gone = { deletionTimestamp: '2026-03-01T12:00:00Z' }
  const held = { ...gone, finalizers: ['batch.kubernetes.io/job-tracking'] }

  test.each<{ name: string; kind: Kind; before: object; after: object }>([
    { name: 'gives a label', kind: 'Pod', before: {}, after: { metadata: { labels: { a: 'b' } } } },
    {
      name: 'takes the finalizer off one that is being deleted',
      kind: 'Pod',
      before: { metadata: held },
      after: { metadata: gone },
    },
    {
      name: 'scales one that nobody owns',
      kind: 'ReplicaSet',
      before: { spec: { replicas: 3 } },
      after: { spec: { replicas: 0 } },
    },
    {
      name: 'resumes one',
      kind: 'Job',
      before: { spec: { suspend: true } },
      after: { spec: { suspend: false } },
    },
  ])('$name, asks nobody and changes nothing more', async ({ kind, before, after }) => {
    for (const onMissing of ['verify', 'deny'] as const) {
      const outcomes = { onMissing, lifetimeMs: 120_000 }
      const engine = await world.engine([aboutPods()], { outcomes })
      const images = { c: unsigned.tagged }
      const result = await write(
        engine,
        objectOf(kind, images, after),
        objectOf(kind, images, before),
      )
      expect([result.said, result.patch]).toEqual(['admitted', []])
    }
    expect(world.registry.requests).toEqual([])
  })

  test('keeps the digest that the mutate phase wrote, whatever the tag means by now', async () => {
    for (const operations of ['CREATE, UPDATE', 'CREATE']) {
      const engine = await world.engine([aboutPods({ operations })])
      const manifest = objectOf('Deployment', { c: signed.tagged })
      const { stored } = await write(engine, manifest)
      expect(JSON.stringify(stored)).toContain(signed.pinned)
      // As `kubectl apply` sends it, with and without the annotations that the object has.
      const again = { ...manifest, metadata: stored.metadata ?? null }
      expect((await write(engine, again, stored)).stored).toEqual(stored)
      expect((await write(engine, manifest, stored)).stored).toEqual(stored)
    }
  })

  test('keeps it where the object comes under an exception', async () => {
    const engine = await world.engine([aboutPods(), exception(SKIPPED)])
    const manifest = objectOf('Pod', { c: signed.tagged })
    const { stored } = await write(engine, manifest)
    expect((await write(engine, labelled(manifest, { skip: '' }), stored)).stored.spec).toEqual(
      stored.spec,
    )
  })

  test('leaves a tag without a digest to policies that pin nothing', async () => {
    const spec = '  validationConfigurations: {mutateDigest: false, verifyDigest: false}'
    const engine = await world.engine([aboutPods({ spec })])
    const manifest = objectOf('Deployment', { c: signed.tagged })
    const result = await write(engine, manifest, objectOf('Deployment', { c: signed.pinned }))
    expect(result.stored.spec).toEqual(manifest.spec)
  })

  test('puts back the annotations that the object had', async () => {
    const engine = await world.engine([aboutPods()])
    const { stored } = await write(engine, objectOf('Pod', { c: signed.tagged }))
    const { annotations } = stored.metadata as { annotations: JsonObject }
    const forged = { ...annotations, 'countersign.dev/seal': 'v1.test.forged.forged' }
    for (const sent of [{}, forged, annotations]) {
      const object = {
        ...stored,
        metadata: { ...(stored.metadata as JsonObject), annotations: sent },
      }
      expect((await write(engine, object, stored)).stored).toEqual(stored)
    }
  })
})

describe('an UPDATE that changes what a policy reads', () => {
  const BY_TEAM = `    - expression: >-
        object.metadata.?labels.team.orValue('none') != 'other' &&
        images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      message: not for this team`
  const policy = (spec = '') =>
    policyText(world.keys, { validations: BY_TEAM, spec }).replace(
      '[pods, pods/ephemeralcontainers]',
      '[pods]',
    )

  test('is refused where the old object would have passed', async () => {
    const engine = await world.engine([policy()])
    const object = objectOf('Pod', { c: signed.pinned })
    const { said } = await write(engine, labelled(object, { team: 'other' }), object)
    expect(said).toContain('Policy signed failed: not for this team')
  })

  test('is let in with a warning and an audit annotation where the old object was no better', async () => {
    const engine = await world.engine([policy()])
    const object = objectOf('Pod', { c: unsigned.pinned })
    const { validated } = await write(engine, labelled(object, { team: 'mine' }), object)
    const told = 'Policy signed failed: not for this team (already failing before this update)'
    expect(validated.allowed).toBe(true)
    expect(validated.warnings).toContain(told)
    expect(validated.auditAnnotations).toEqual({ 'image-policy-findings': told })
  })

  describe('where that policy requires evidence that another one brings', () => {
    const validations = `    - {expression: "!object.metadata.?labels.bad.hasValue()", message: no bad label}`
    const ON_NEW_SPEC =
      '  matchConditions: [{name: new, expression: "oldObject == null || object.spec != oldObject.spec"}]'
    const engineWith = (spec: string) =>
      world.engine([
        policyText(world.keys, { name: 'labels', validations }),
        policyText(world.keys, { spec }),
      ])

    test.each([
      { name: 'is refused for its own violation', spec: '' },
      { name: 'also while the registry is down', spec: '', isDown: true },
      { name: 'also where the other is not about the update', spec: ON_NEW_SPEC },
    ])('$name', async ({ spec, isDown }) => {
      if (isDown) world.registry.failures.add({ kind: 'down' })
      const object = objectOf('Pod', { c: signed.pinned })
      const { said } = await write(await engineWith(spec), labelled(object, { bad: '' }), object)
      expect(said).toContain('Policy labels failed: no bad label')
    })

    test('is let in without a warning where it fixes the violation', async () => {
      const object = objectOf('Pod', { c: signed.pinned })
      const { validated } = await write(await engineWith(''), object, labelled(object, { bad: '' }))
      expect(validated).toMatchObject({ allowed: true, warnings: [] })
    })
  })

  test('is refused while nobody can tell what the old object was', async () => {
    const engine = await world.engine([policy()])
    const object = objectOf('Pod', { c: unsigned.pinned })
    world.registry.failures.add({ kind: 'down' })
    const { said } = await write(engine, labelled(object, { team: 'mine' }), object)
    expect(said).toContain('could not verify image')
  })

  test.each([
    {
      name: 'a condition that lets pass what leaves the spec alone excuses as well',
      condition: 'oldObject == null || object.spec != oldObject.spec',
      before: { replicas: 1 },
      allowed: true,
    },
    {
      name: 'a condition that was not about the old object excuses nothing',
      condition: 'object.spec.replicas > 0',
      before: { replicas: 0 },
      allowed: false,
    },
  ])('$name', async ({ condition, before, allowed }) => {
    const spec = `  matchConditions:\n    - {name: only, expression: "${condition}"}`
    const engine = await world.engine([about('apps', 'deployments', spec)])
    const images = { c: unsigned.pinned }
    const { validated } = await write(
      engine,
      objectOf('Deployment', images, { spec: { replicas: 3 } }),
      objectOf('Deployment', images, { spec: before }),
    )
    expect(validated.allowed).toBe(allowed)
  })
})

describe('an UPDATE with a new image', () => {
  const bad = () => ({ old: unsigned.pinned })

  test.each<{
    name: string
    before: () => Record<string, string>
    after: () => Record<string, string>
  }>([
    {
      name: 'another image',
      before: () => ({ c: signed.pinned }),
      after: () => ({ c: unsigned.tagged }),
    },
    {
      name: 'a new container',
      before: () => ({ c: signed.pinned }),
      after: () => ({ c: signed.pinned, d: unsigned.tagged }),
    },
    {
      name: 'a signed one beside an old breach',
      before: bad,
      after: () => ({ ...bad(), c: signed.tagged }),
    },
    {
      name: 'an image that was in another container',
      before: () => ({ c: signed.pinned, d: unsigned.pinned }),
      after: () => ({ c: unsigned.pinned, d: unsigned.pinned }),
    },
    {
      name: 'a digest in the place of a tag',
      before: () => ({ c: unsigned.tagged }),
      after: () => ({ c: unsigned.pinned }),
    },
  ])('is judged as a creation: $name', async ({ before, after }) => {
    const engine = await world.engine([aboutPods()])
    for (const kind of ['Pod', 'Deployment'] as const) {
      const { said } = await write(engine, objectOf(kind, after()), objectOf(kind, before()))
      expect(said).toContain('every image must be signed')
    }
  })

  test.each(['verify', 'deny'] as const)(
    'pins that one and leaves the others alone (onMissing: %s)',
    async (onMissing) => {
      const outcomes = { onMissing, lifetimeMs: 120_000 }
      const engine = await world.engine([aboutPods()], { outcomes })
      const before = objectOf('Pod', { old: signed.tagged })
      const { stored, said } = await write(
        engine,
        objectOf('Pod', { old: signed.tagged, c: other.tagged }),
        before,
      )
      expect(said).toBe('admitted')
      expect(stored.spec).toEqual(objectOf('Pod', { old: signed.tagged, c: other.pinned }).spec)
      // A second call, as after a later webhook, changes nothing.
      expect((await write(engine, stored, before)).patch).toEqual([])
    },
  )
})

describe('an old object that cannot be judged', () => {
  test('is labelled after its tag was deleted', async () => {
    const engine = await world.engine([aboutPods(), exception(SKIPPED)])
    const object = objectOf('Pod', { c: `${signed.reference}:deleted` })
    expect((await write(engine, labelled(object), object)).said).toBe('admitted')
  })

  test('is scaled down while its registry is gone, where only a condition reads what changes', async () => {
    const spec =
      '  matchConditions:\n    - {name: new, expression: "oldObject == null || object.spec != oldObject.spec"}'
    const engine = await world.engine([about('apps', 'replicasets', spec)])
    world.registry.failures.add({ kind: 'down' })
    const scaled = (replicas: number) =>
      objectOf('ReplicaSet', { c: unsigned.tagged }, { spec: { replicas } })
    const { validated } = await write(engine, scaled(0), scaled(3))
    expect(validated.allowed).toBe(true)
    expect(validated.warnings).toEqual([
      expect.stringMatching(/is unavailable.*already failing before/),
    ])
  })

  test.each<{ name: string; spec: JsonObject; allowed: boolean }>([
    {
      name: 'may change what a failing extractor does not read',
      spec: { replicas: 0 },
      allowed: true,
    },
    { name: 'may not change what it reads', spec: { sidecar: 'unsigned' }, allowed: false },
  ])('$name', async ({ spec, allowed }) => {
    const images =
      '  images:\n    - {name: more, expression: "[string(object.spec.absent), string(object.spec.sidecar)]"}'
    const engine = await world.engine([about('apps', 'deployments', images)])
    const old = objectOf('Deployment', { c: signed.pinned })
    const { validated } = await write(
      engine,
      objectOf('Deployment', { c: signed.pinned }, { spec }),
      old,
    )
    expect(validated.allowed).toBe(allowed)
  })
})

describe.each([
  {
    name: 'an extractor lists',
    kind: 'Widget',
    list: 'images.tools',
    spec: '  images: [{name: tools, expression: "object.spec.tools.map(t, string(t))"}]',
  },
  {
    name: 'a validation takes from a custom resource',
    kind: 'Widget',
    list: 'object.spec.tools',
    spec: '',
  },
  { name: 'a validation takes from a Pod', kind: 'Pod', list: 'object.spec.tools', spec: '' },
])('an old breach among images that $name', ({ kind, list, spec }) => {
  test.each([
    {
      name: 'excuses no other image',
      tools: () => [unsigned.pinned, `${unsigned.reference}@${unsigned.digest}`],
      allowed: false,
    },
    {
      name: 'excuses no second use of its own',
      tools: () => [unsigned.pinned, unsigned.pinned],
      allowed: false,
    },
    {
      name: 'does not keep a label off',
      tools: () => [unsigned.pinned, signed.pinned],
      allowed: true,
    },
  ])('$name', async ({ tools, allowed }) => {
    const engine = await world.engine([
      about('*', '"*"', spec).replace(/\(images\.containers.*\)/, list),
    ])
    const using = (all: string[]) => ({ ...objectOf('Pod', {}, { spec: { tools: all } }), kind })
    const { validated } = await write(
      engine,
      labelled(using(tools())),
      using([unsigned.pinned, signed.pinned]),
    )
    expect(validated.allowed).toBe(allowed)
  })
})

describe('several webhooks on one UPDATE', () => {
  async function throughAll(engine: Engine, sent: JsonObject, oldObject: JsonObject) {
    let object = sent
    const request = () => requestFor(object, { operation: 'UPDATE', oldObject })
    for (const name of ['first', 'second']) {
      object = patched(object, await engine.mutate(request(), callFor({ policies: [name] })))
    }
    return { object, said: said(await engine.validate(request(), callFor())) }
  }

  test('verify nothing in a manifest whose tags each of them has pinned one of', async () => {
    const texts = [
      ['first', 'signed'],
      ['second', 'other'],
    ].map(([name, image]) =>
      aboutPods({ name, spec: `  matchImageReferences: [{glob: "*/${image}*"}]` }),
    )
    const manifest = objectOf('Deployment', { a: signed.tagged, b: other.tagged })
    const { stored } = await write(await world.engine(texts), manifest)
    world.reset()
    expect(await throughAll(await world.engine(texts), manifest, stored)).toEqual({
      object: stored,
      said: 'admitted',
    })
    expect(world.registry.requests.map(({ method, url }) => `${method} ${url}`).sort()).toEqual([
      'HEAD /v2/shop/other/manifests/1.0',
      'HEAD /v2/shop/signed/manifests/1.0',
    ])
  })

  test('leave the seal of one whose extractor alone sees the new image', async () => {
    const spec = '  images:\n    - {name: containers, expression: "[string(object.spec.tool)]"}'
    const texts = ['first', 'second'].map((name) =>
      policyText(world.keys, { name, spec: name === 'first' ? spec : '' }),
    )
    const engine = await world.engine(texts, {
      outcomes: { onMissing: 'deny', lifetimeMs: 120_000 },
    })
    const using = (tool: string) => objectOf('Pod', { c: signed.pinned }, { spec: { tool } })
    expect((await throughAll(engine, using(other.pinned), using(signed.pinned))).said).toBe(
      'admitted',
    )
  })
})

describe('what must not be patched', () => {
  const mirror = (image: string) =>
    objectOf(
      'Pod',
      { c: image },
      { metadata: { annotations: { 'kubernetes.io/config.mirror': 'x' } } },
    )
  const by = (group: string, object: JsonObject) => ({
    ...requestFor(object),
    userInfo: { username: 'one', groups: [group] },
  })

  test.each([
    { name: "a node's mirror Pod is judged by its tag", image: () => signed, says: 'admitted' },
    { name: 'an unsigned one is refused', image: () => unsigned, says: 'must be signed' },
    {
      name: 'so is one of which nobody can tell',
      image: () => signed,
      isDown: true,
      says: 'is unavailable',
    },
  ])('$name', async ({ image, isDown, says }) => {
    if (isDown) world.registry.failures.add({ kind: 'down' })
    const engine = await world.engine([aboutPods()])
    const request = by('system:nodes', mirror(image().tagged))
    expect((await engine.mutate(request, callFor())).patch).toEqual([])
    expect(said(await engine.validate(request, callFor()))).toContain(says)
  })

  test('the annotation of a mirror Pod means nothing from anybody else', async () => {
    const engine = await world.engine([aboutPods()])
    const request = by('people', mirror(signed.tagged))
    expect(JSON.stringify((await engine.mutate(request, callFor())).patch)).toContain(signed.pinned)
    expect(said(await engine.validate(request, callFor()))).toContain('does not have a digest')
  })

  test.each([
    ['authentication.k8s.io', 'TokenReview'],
    ['authorization.k8s.io', 'SubjectAccessReview'],
  ])('a question to %s gets no annotations from a policy about everything', async (group, kind) => {
    const engine = await world.engine([about('*', '"*"')])
    const request = requestFor({ apiVersion: `${group}/v1`, kind, metadata: {}, spec: {} })
    expect((await engine.mutate(request, callFor())).patch).toEqual([])
  })

  test('a field of a later Kubernetes stays as it is', async () => {
    const pod = (image: string) => objectOf('Pod', { c: image }, { spec: { later: [{ a: null }] } })
    const { stored, said } = await write(await world.engine([aboutPods()]), pod(signed.tagged))
    expect([said, stored.spec]).toEqual(['admitted', pod(signed.pinned).spec])
  })

  test('a container keeps its tag when another one is given the same', async () => {
    const engine = await world.engine([aboutPods()])
    const pod = (b: string) => objectOf('Pod', { a: signed.tagged, b })
    const { stored, said } = await write(engine, pod(signed.tagged), pod(other.tagged))
    expect([said, stored.spec]).toEqual(['admitted', pod(signed.pinned).spec])
  })

  test('whoever owns an object that a policy judges itself is told to name the digest', async () => {
    const engine = await world.engine([about('apps', 'statefulsets')])
    const { said } = await write(
      engine,
      objectOf('StatefulSet', { c: signed.tagged }, { metadata: OWNED }),
    )
    expect(said).toMatch(/does not have a digest: .* set the digest in the owner$/)
  })
})
