import { describe, expect, test } from 'vitest'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { testVariants } from '#test/runner/variants.ts'
import { PINNING_SAYS } from '#test/sentences/admission.ts'
import {
  nextNumber,
  policy,
  releaseAgain,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

const push = () => world.push(`shop/api-${nextNumber()}`, ['release'])
const retag = (image: string, tag: string) => image.replace(':1.0', tag)

/** The stored object with another image or template, as a patch sends it. */
function change(stored: JsonObject, image: string, metadata?: JsonObject): JsonObject {
  const template = objectAt(workload('Deployment', image), 'spec', 'template')
  return { ...stored, spec: { template: { ...template, ...(metadata && { metadata }) } } }
}

const RESTART = { annotations: { restartedAt: 'now' } }

describe('a rollout that keeps its digest', () => {
  testVariants([
    { name: 'a restart', sent: 'pinned', by: 'kubectl-rollout' },
    { name: 'a release that names the tag', sent: 'tagged', by: 'helm' },
  ] as const)('warns once the tag has moved, after $name', async ({ sent, by }) => {
    const [image, engine] = [await push(), await world.engine([policy()])]
    const { stored } = await write(engine, workload('Deployment', image.tagged), null, {
      by: 'helm',
    })
    const rollOut = () =>
      write(engine, change(stored, image[sent], RESTART), stored, { by, webhooks: [[], []] })
    expect((await rollOut()).warnings).toEqual([])
    const next = await releaseAgain(image)
    const { spec, warnings } = await rollOut()
    expect(spec).toEqual(change(stored, image.pinned, RESTART).spec)
    // The API server shows equal warnings of several calls once.
    expect([...new Set(warnings)]).toEqual([
      `${PINNING_SAYS.moved(image.tagged)}, but the old digest is kept, so ${PINNING_SAYS.runsOldDigest}. ` +
        `If a new Job, workload or container of the same release names that tag, ${PINNING_SAYS.twoBuilds}; ` +
        `to update, ${PINNING_SAYS.setImage(next.pinned)}`,
    ])
  })

  testVariants([
    { name: 'its own manager has supplied it', by: 'helm', metadata: RESTART, tag: ':1.0' },
    { name: 'the template stays the same', by: 'kubectl-scale', metadata: undefined, tag: ':1.0' },
    { name: 'the image names no tag', by: 'kubectl-rollout', metadata: RESTART, tag: '' },
  ])('asks no registry if $name', async ({ by, metadata, tag }) => {
    const [image, engine] = [await push(), await world.engine([policy()])]
    const text = retag(image.pinned, tag)
    const { stored } = await write(engine, workload('Deployment', text), null, { by: 'helm' })
    await releaseAgain(image)
    world.registry.requests.length = 0
    const { warnings } = await write(engine, change(stored, text, metadata), stored, { by })
    expect([warnings, world.registry.requests]).toEqual([[], []])
  })

  test("warns a client without a field manager, though Helm owns the image's field", async () => {
    const [image, engine] = [await push(), await world.engine([policy()])]
    const { stored } = await write(engine, workload('Deployment', image.pinned), null, {
      by: 'helm',
    })
    await releaseAgain(image)
    const fieldsV1 = { 'f:spec': { 'f:template': { 'f:spec': { 'f:containers': {} } } } }
    const managedFields = [{ manager: 'helm', fieldsV1 }]
    const sent = withMetadata(change(stored, image.pinned, RESTART), { managedFields })
    expect((await write(engine, sent, stored)).warnings.join()).toContain('has moved')
  })

  test('asks no registry about an image that no policy pins', async () => {
    const image = await push()
    const spec = '  matchImageReferences: [{glob: "elsewhere.example.com/*"}]'
    const old = workload('Deployment', image.pinned)
    world.registry.requests.length = 0
    await write(await world.engine([policy({ spec })]), change(old, image.pinned, RESTART), old)
    expect(world.registry.requests).toEqual([])
  })

  test('warns about latest where Countersign has pinned an image without a tag', async () => {
    const [image, engine] = [await push(), await world.engine([policy()])]
    const { tags } = world.registry.repositories.get(image.target.repository)!
    tags.set('latest', image.digest)
    const { stored } = await write(engine, workload('Deployment', image.reference), null, {
      by: 'helm',
    })
    tags.set('latest', (await releaseAgain(image)).digest)
    const sent = change(stored, retag(image.pinned, ''), RESTART)
    const { warnings } = await write(engine, sent, stored, { by: 'kubectl-rollout' })
    expect(warnings.join()).toContain(`tag ${image.reference} has moved`)
  })

  test('is admitted without a warning while the registry is down', async () => {
    const old = workload('Deployment', (await push()).pinned)
    world.registry.failures.add({ kind: 'down' })
    const sent = {
      ...old,
      spec: { template: { ...objectAt(old, 'spec', 'template'), metadata: RESTART } },
    }
    expect(await write(await world.engine([policy()]), sent, old)).toMatchObject({
      said: 'admitted',
      warnings: [],
    })
  })
})

describe('an edit of only the tag', () => {
  test.each([
    {
      name: 'another build',
      says: /still has the digest of \S+:1\.0, .*set the image to \S+:1\.1@/,
    },
    {
      name: 'nothing',
      says: new RegExp(
        `${PINNING_SAYS.keepsDigestOf('\\S+:1\\.0')}, .*the registry has no such tag`,
      ),
    },
    { name: 'the same build', says: /^$/ },
  ])('gets the right warning, if any, when the new tag names $name', async ({ name, says }) => {
    const [image, engine] = [await push(), await world.engine([policy()])]
    const { tags } = world.registry.repositories.get(image.target.repository)!
    if (name === 'another build') tags.set('1.1', (await releaseAgain(image)).digest)
    if (name === 'the same build') tags.set('1.1', image.digest)
    const old = workload('Deployment', image.pinned)
    const { said, warnings } = await write(engine, change(old, retag(image.pinned, ':1.1')), old)
    expect([said, warnings.join()]).toEqual(['admitted', expect.stringMatching(says)])
  })

  test('is put right by a second edit that removes the digest', async () => {
    const [image, engine] = [await push(), await world.engine([policy()])]
    const edit = async (old: JsonObject, text: string) =>
      (await write(engine, change(old, retag(text, ':1.1')), old, { by: 'kubectl-edit' })).stored
    const { stored } = await write(engine, workload('Deployment', image.tagged), null, {
      by: 'helm',
    })
    const next = await releaseAgain(image)
    world.registry.repositories.get(image.target.repository)!.tags.set('1.1', next.digest)
    const final = await edit(await edit(stored, image.pinned), image.tagged)
    expect(final.spec).toEqual(workload('Deployment', retag(next.pinned, ':1.1')).spec)
  })
})
