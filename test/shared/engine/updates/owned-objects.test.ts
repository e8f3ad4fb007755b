import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { BY_CONTROLLERS } from './owned-objects-setup.ts'
import {
  about,
  aboutPods,
  exception,
  labelled,
  OWNED,
  objectOf,
  signed,
  unsigned,
  useSignedImages,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('what a controller owns', () => {
  test.each(['ReplicaSet', 'StatefulSet', 'Job'] as const)(
    'a %s is admitted unpatched, and its Pods are judged instead',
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
  ])('is denied for an unsigned image by $name', async ({ text, old = false }) => {
    const engine = await world.engine([text()])
    const object = objectOf('ReplicaSet', { c: unsigned.pinned }, { metadata: OWNED })
    const before = old ? objectOf('ReplicaSet', { c: signed.pinned }) : null
    const { patch, said } = await write(engine, object, before)
    expect(patch).toEqual([])
    expect(said).toContain('every image must be signed')
  })

  const unless = (expression: string) =>
    aboutPods({ spec: `  matchConditions: [{name: only, expression: "!(${expression})"}]` })

  test.each([
    { name: 'an exception for controllers', texts: () => [aboutPods(), exception(BY_CONTROLLERS)] },
    {
      name: 'an exception for controllers and a label that they add',
      texts: () => [
        aboutPods(),
        exception(
          `${BY_CONTROLLERS} && 'pod-template-hash' in object.metadata.?labels.orValue({})`,
        ),
      ],
    },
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
      name: 'does not excuse another unsigned image',
      tools: () => [unsigned.pinned, `${unsigned.reference}@${unsigned.digest}`],
      allowed: false,
    },
    {
      name: 'does not excuse a second use of the same image',
      tools: () => [unsigned.pinned, unsigned.pinned],
      allowed: false,
    },
    {
      name: 'does not deny an update that only adds a label',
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
