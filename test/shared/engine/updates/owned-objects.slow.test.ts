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
  test.each(['verify', 'deny'] as const)(
    'is admitted without a seal by a policy about ReplicaSets if its image is signed (onMissing: %s)',
    async (onMissing) => {
      const engine = await world.engine([about('apps', 'replicasets')], {
        outcomes: { onMissing, lifetimeMs: 120_000 },
      })
      const object = objectOf('ReplicaSet', { c: signed.pinned }, { metadata: OWNED })
      expect((await write(engine, object)).said).toBe('admitted')
    },
  )

  test.each([
    ['mentions job-name', "object.metadata.?labels[?'job-name'].orValue('') == 'import'"],
    ['mentions pod-template-hash', "object.metadata.?labels[?'pod-template-hash'].hasValue()"],
    [
      'is for the controllers of another namespace',
      `request.namespace == 'a' && ${BY_CONTROLLERS}`,
    ],
    ['is for another image of the controllers', BY_CONTROLLERS, ['example.com/other']],
  ])('is still left to its Pods if an exception %s', async (_, expression, images = undefined) => {
    const engine = await world.engine([aboutPods(), exception(expression, images)])
    const object = objectOf('Job', { c: unsigned.tagged }, { metadata: OWNED })
    expect([(await write(engine, object)).said, world.registry.requests]).toEqual(['admitted', []])
  })

  test('is admitted with a signed tag if an exception matches its Pods', async () => {
    const engine = await world.engine([aboutPods(), exception(BY_CONTROLLERS)])
    const { patch, said } = await write(
      engine,
      objectOf('Job', { c: signed.tagged }, { metadata: OWNED }),
    )
    expect([patch, said]).toEqual([[], 'admitted'])
  })

  test('is still admitted if an exception names a single user', async () => {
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
