import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { policy } from './same-images-setup.ts'
import {
  about,
  aboutPods,
  type Kind,
  labelled,
  objectOf,
  signed,
  unsigned,
  useSignedImages,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('an UPDATE without a new image', () => {
  const gone = { deletionTimestamp: '2026-03-01T12:00:00Z' }
  const held = { ...gone, finalizers: ['batch.kubernetes.io/job-tracking'] }

  test.each<{ name: string; kind: Kind; before: object; after: object }>([
    { name: 'adds a label', kind: 'Pod', before: {}, after: { metadata: { labels: { a: 'b' } } } },
    {
      name: 'removes the finalizer of a Pod that is being deleted',
      kind: 'Pod',
      before: { metadata: held },
      after: { metadata: gone },
    },
    {
      name: 'scales a ReplicaSet without an owner',
      kind: 'ReplicaSet',
      before: { spec: { replicas: 3 } },
      after: { spec: { replicas: 0 } },
    },
    {
      name: 'resumes a Job',
      kind: 'Job',
      before: { spec: { suspend: true } },
      after: { spec: { suspend: false } },
    },
  ])('that $name is admitted without a call or a patch', async ({ kind, before, after }) => {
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
  test('is denied if the old object would have passed', async () => {
    const engine = await world.engine([policy()])
    const object = objectOf('Pod', { c: signed.pinned })
    const { said } = await write(engine, labelled(object, { team: 'other' }), object)
    expect(said).toContain('Policy signed failed: not for this team')
  })

  test('is denied while the verdict on the old object is inconclusive', async () => {
    const engine = await world.engine([policy()])
    const object = objectOf('Pod', { c: unsigned.pinned })
    world.registry.failures.add({ kind: 'down' })
    const { said } = await write(engine, labelled(object, { team: 'mine' }), object)
    expect(said).toContain('could not verify image')
  })

  test.each([
    {
      name: 'is admitted if the old object failed too, under a condition that skips unchanged specs',
      condition: 'oldObject == null || object.spec != oldObject.spec',
      before: { replicas: 1 },
      allowed: true,
    },
    {
      name: 'is denied if the match condition did not hold for the old object',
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

describe('an old object that cannot be judged', () => {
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
