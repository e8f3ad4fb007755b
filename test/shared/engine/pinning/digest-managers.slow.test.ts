import { describe, expect, test } from 'vitest'
import type { EngineCall } from '#shared/engine/types.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_IMAGES } from '#shared/limits/review.ts'
import { MAX_ANNOTATIONS_BYTES } from '#shared/limits/seal.ts'
import { describeVariants, oneIn } from '#test/runner/variants.ts'
import {
  moveTag,
  nextNumber,
  policy,
  releaseAgain,
  signed,
  UNSIGNED,
  useSignedImages,
  VOLUMES,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

const RECORD = 'countersign.dev/digest-managers'
const deployment = (image: string) => workload('Deployment', image)
const annotationsOf = (object: JsonObject) => objectAt(object, 'metadata', 'annotations')

/** A tag with two signed builds. The tag points to the second. */
async function pushTwice() {
  const first = await world.push(`shop/api-${nextNumber()}`, ['release'])
  return { tag: first.tagged, first, second: await releaseAgain(first) }
}

/** Returns a function that writes one object again and again. A patch keeps its annotations. */
async function openObject(call: Partial<EngineCall> = {}, { calls = 1, isPatch = true } = {}) {
  const engine = await world.engine([policy({ extractor: VOLUMES })])
  const webhooks = Array.from({ length: calls }, () => [])
  let old: JsonObject | null = null
  return async (by: string, manifest: JsonObject) => {
    const sent =
      old && isPatch ? withMetadata(manifest, { annotations: annotationsOf(old) }) : manifest
    const result = await write(engine, sent, old, { ...call, by, webhooks })
    if (result.said === 'admitted') old = result.stored
    return result
  }
}

describeVariants(
  [
    { name: 'patches', calls: 1, isPatch: true },
    { name: 'replacements', calls: 1, isPatch: false },
    { name: 'patches that reach mutate three times', calls: 3, isPatch: true },
    { name: 'replacements that reach mutate three times', calls: 3, isPatch: false },
  ],
  oneIn(3),
)('with $name', (how) => {
  test.each([
    { pin: 'workloads', stored: 'pinned' },
    { pin: 'pods', stored: 'tagged' },
    { pin: 'nothing', stored: 'tagged' },
  ] as const)(
    'a digest goes when its own field manager removes it (pin: $pin)',
    async ({ pin, stored }) => {
      const { tag, first, second } = await pushTwice()
      const apply = await openObject({ pin }, how)
      await apply('helm', deployment(first.pinned))
      await apply('helm', deployment(first.pinned))
      expect(await apply('helm', deployment(tag))).toMatchObject({
        spec: deployment(second[stored]).spec,
        said: 'admitted',
        warnings: [],
      })
    },
  )

  test("under pin: workloads, another manager's digest survives every apply", async () => {
    const { tag, first } = await pushTwice()
    const apply = await openObject({ pin: 'workloads' }, how)
    await apply('flux', deployment(tag))
    const { stored } = await apply('kubectl-set', deployment(first.pinned))
    expect((await apply('flux', deployment(tag))).stored).toEqual(stored)
    expect((await apply('flux', deployment(tag))).stored).toEqual(stored)
  })

  test.each([
    { name: 'on creation', before: [] },
    { name: 'in place of the same digest from the manager', before: ['pinned'] },
  ] as const)('a digest that Countersign has added $name stays', async ({ before }) => {
    const image = await world.push(`shop/api-${nextNumber()}`, ['release'])
    const apply = await openObject({}, how)
    for (const form of before) await apply('helm', deployment(image[form]))
    await apply('helm', deployment(image.tagged))
    await releaseAgain(image)
    expect((await apply('helm', deployment(image.tagged))).spec).toEqual(
      deployment(image.pinned).spec,
    )
  })
})

describe('a digest that its own field manager removes', () => {
  test.each(['Pod', 'Job'] as const)('stays in a %s, which gets no record', async (kind) => {
    const { tag, first } = await pushTwice()
    const apply = await openObject()
    await apply('helm', workload(kind, first.pinned))
    const { spec, stored } = await apply('helm', workload(kind, tag))
    expect(spec).toEqual(workload(kind, first.pinned).spec)
    expect(annotationsOf(stored)).not.toHaveProperty([RECORD])
  })

  test.each(['workloads', 'pods'] as const)(
    'leaves a new image, which is denied if it is unsigned or cannot be verified (pin: %s)',
    async (pin) => {
      const image = await world.push(`shop/api-${nextNumber()}`, ['release'])
      const apply = await openObject({ pin })
      await apply('helm', deployment(image.pinned))
      await moveTag(image)
      expect((await apply('helm', deployment(image.tagged))).said).toContain(UNSIGNED)
      world.registry.failures.add({ kind: 'down' })
      expect((await apply('helm', deployment(image.tagged))).said).toContain('is unavailable')
    },
  )

  test('goes from an image volume, and from no other place with the same image', async () => {
    const image = await world.push(`shop/api-${nextNumber()}`, ['release'])
    const mounting = (container: string, data: string) =>
      workload('Deployment', container, { volumes: { data } })
    const apply = await openObject()
    await apply('helm', mounting(image.tagged, image.pinned))
    const next = await releaseAgain(image)
    expect((await apply('helm', mounting(image.tagged, image.tagged))).spec).toEqual(
      mounting(image.pinned, next.pinned).spec,
    )
  })

  test('goes from a container that has moved in its list', async () => {
    const { tag, first, second } = await pushTwice()
    const apply = await openObject()
    await apply('helm', deployment(first.pinned))
    const containers = (image: string) => [
      { name: 'proxy', image: signed.pinned },
      { name: 'app', image },
    ]
    const spec = (image: string) => ({ template: { spec: { containers: containers(image) } } })
    const result = await apply('helm', { ...deployment(tag), spec: spec(tag) })
    expect(result.spec).toEqual(spec(second.pinned))
  })

  test.each([
    { name: 'is missing', spoil: () => undefined },
    { name: 'is no JSON', spoil: (text: string) => text.slice(1) },
    { name: 'is a list', spoil: (text: string) => `[${text}]` },
    { name: 'names another image', spoil: (text: string) => text.replace(':1.0', ':2.0') },
    { name: 'has no name as manager', spoil: (text: string) => text.replace('"helm"', '["helm"]') },
  ])('is written back if the record $name', async ({ spoil }) => {
    const { tag, first } = await pushTwice()
    const engine = await world.engine([policy()])
    const { stored } = await write(engine, deployment(first.pinned), null, { by: 'helm' })
    const text = spoil(String(annotationsOf(stored)[RECORD]))
    const old = withMetadata(stored, { annotations: text === undefined ? {} : { [RECORD]: text } })
    expect((await write(engine, deployment(tag), old, { by: 'helm' })).spec).toEqual(old.spec)
  })

  test('is written back after a rollback has brought an old record along', async () => {
    const { tag, first } = await pushTwice()
    const apply = await openObject({}, { isPatch: false })
    const revision = (await apply('flux', deployment(first.pinned))).stored
    await apply('flux', deployment(tag))
    await apply('kubectl-rollout', revision)
    expect((await apply('flux', deployment(tag))).spec).toEqual(revision.spec)
  })
})

describe('a client that names no field manager', () => {
  const owning = (manager: string, container: string) => ({
    manager,
    fieldsV1: {
      'f:spec': {
        'f:template': {
          'f:spec': { 'f:containers': { [`k:{"name":"${container}"}`]: { 'f:image': {} } } },
        },
      },
    },
  })

  test.each([
    { name: 'owns the image', owners: [['deployer', 'app']], stored: 'second' },
    { name: 'is another one', owners: [['other', 'app']], stored: 'first' },
    { name: 'owns another container', owners: [['deployer', 'proxy']], stored: 'first' },
    { name: 'has a key that is no JSON', owners: [['deployer', '"']], stored: 'first' },
    {
      name: 'is one of two owners',
      owners: [
        ['deployer', 'app'],
        ['other', 'app'],
      ],
      stored: 'first',
    },
  ] as const)('gets the $stored build if its entry in managedFields $name', async (row) => {
    const images = await pushTwice()
    const apply = await openObject()
    const managedFields = [owning('deployer', 'app')]
    await apply('', withMetadata(deployment(images.first.pinned), { managedFields }))
    const owners = row.owners.map(([manager, container]) => owning(manager, container))
    const result = await apply('', withMetadata(deployment(images.tag), { managedFields: owners }))
    expect(result.spec).toEqual(deployment(images[row.stored].pinned).spec)
  })

  test.each([
    { name: 'drops a digest that somebody has supplied', sent: 'pinned', stored: 'second' },
    { name: 'keeps a digest of Countersign', sent: 'tagged', stored: 'first' },
  ] as const)('$name if it is kubectl rollout undo', async ({ sent, stored }) => {
    const first = await world.push(`shop/api-${nextNumber()}`, ['release'])
    const apply = await openObject()
    await apply('kubectl-set', deployment(first[sent]))
    const images = { first, second: await releaseAgain(first) }
    const managedFields = [owning('kubectl', 'app')]
    const { spec } = await apply('', withMetadata(deployment(first.tagged), { managedFields }))
    expect(spec).toEqual(deployment(images[stored].pinned).spec)
  })

  test.each([
    { program: 'kubectl.exe', stored: 'second' },
    { program: 'kubectl1.34.2', stored: 'second' },
    { program: 'oc', stored: 'second' },
    { program: 'oc.exe', stored: 'second' },
    { program: 'octopus', stored: 'first' },
  ] as const)('gets the $stored build if its program is $program', async ({ program, stored }) => {
    const images = await pushTwice()
    const apply = await openObject()
    await apply('kubectl-set', deployment(images.first.pinned))
    const managedFields = [owning(program, 'app')]
    const { spec } = await apply('', withMetadata(deployment(images.tag), { managedFields }))
    expect(spec).toEqual(deployment(images[stored].pinned).spec)
  })

  test("is not taken for kubectl's server-side apply, as after kubectl rollout undo", async () => {
    const { tag, first } = await pushTwice()
    const apply = await openObject()
    const managedFields = [owning('kubectl', 'app')]
    await apply('', withMetadata(deployment(first.pinned), { managedFields }))
    expect((await apply('kubectl', deployment(tag))).spec).toEqual(deployment(first.pinned).spec)
  })
})

describe('the record', () => {
  test('names the place, the image and its manager', async () => {
    const sent = workload('Deployment', signed.tagged, { volumes: { data: signed.pinned } })
    const { stored } = await (await openObject())('helm', sent)
    expect(JSON.parse(String(annotationsOf(stored)[RECORD]))).toEqual({
      'spec.template.spec.containers[app].image': { image: signed.pinned, manager: 'countersign' },
      'spec.template.spec.volumes[data].image.reference': { image: signed.pinned, manager: 'helm' },
    })
  })

  test('is left out of an object with more digests than it may have images', async () => {
    const sent = { ...deployment(signed.pinned), notes: Array(MAX_IMAGES).fill(signed.pinned) }
    const { stored, said } = await (await openObject())('helm', sent)
    expect([said, annotationsOf(stored)[RECORD]]).toEqual(['admitted', undefined])
  })

  test('is left out where the API server would refuse the annotations', async () => {
    const annotations = { a: 'x'.repeat(MAX_ANNOTATIONS_BYTES - 100) }
    const sent = withMetadata(deployment(signed.pinned), { annotations })
    const { stored, said } = await (await openObject())('helm', sent)
    expect([said, Object.keys(annotationsOf(stored))]).toEqual(['admitted', ['a']])
  })
})
