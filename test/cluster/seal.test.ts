import { expect, test } from 'vitest'
import { describeVariants } from '#test/runner/variants.ts'
import type { Mutation } from './parts/neighbours.ts'
import { imagesOf, OUTCOMES, outcomesOf, pod, SEAL, workload } from './parts/objects.ts'
import { DENIED } from './parts/policies.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'

const FORGED = {
  [OUTCOMES]: JSON.stringify({ signed: { status: 'pass' }, other: { status: 'pass' } }),
  [SEAL]: `v1.1.e30.${'A'.repeat(43)}`,
}

/** What the validate function logs when the seal told it everything. */
const COVERED = { seal: 'open', calls: { registry: 0, cacheHits: 0 } }

function lastValidation() {
  return stage.functions.decisionOf(ns.calls().findLast(({ phase }) => phase === 'validate')!)
}

function sidecar(image: string): Mutation {
  return (object) =>
    imagesOf(object).length > 1
      ? []
      : [{ op: 'add', path: '/spec/containers/-', value: { name: 'sidecar', image } }]
}

/** Has the last word: it writes the value again after Countersign was called a second time. */
function insisting(path: string, value: unknown): Mutation {
  return () => [{ op: 'add', path, value }]
}

const later = (mutation: Mutation) => stage.neighbours.mutatePods(ns.name, mutation)

describeCluster('the seal', () => {
  describeVariants(['verify', 'deny'])('with onMissing: %s', (onMissing) => {
    installed(() => ({ outcomes: { onMissing }, ...PINNING_WORKLOADS }))

    test.each([
      ['a name', {}],
      ['generateName', { generateName: 'web-' }],
    ])('spares validate the registry for a Pod with %s', async (_, metadata) => {
      await ns.create(pod(images.signed.tag, metadata))
      await expect.poll(lastValidation).toMatchObject(COVERED)
    })

    test("the denial of an unsigned image begins with the policy's own message", async () => {
      expect(await ns.refuseCreation(pod(images.unsigned.tag))).toContain(DENIED)
    })

    test('a Deployment rolls out, is changed without a new image and comes to rest', async () => {
      await ns.create(workload('Deployment', images.signed.tag))
      await ns.kubectl('set env deployment/web COLOUR=green')
      await ns.rollOut()
      await ns.atRest()
      expect(ns.patched()).toEqual(['CREATE Deployment', 'CREATE Pod'])
    })

    test('forged annotations admit nothing and are never stored', async () => {
      expect(
        await ns.refuseCreation(pod(images.unsigned.pinned, { annotations: FORGED })),
      ).toContain(DENIED)
      const stored = await ns.create(pod(images.signed.tag, { annotations: FORGED }))
      expect(outcomesOf(stored)).toEqual({ signed: 'pass' })
      expect(stored.metadata.annotations?.[SEAL]).not.toBe(FORGED[SEAL])
      await ns.kubectl(`patch pod/web -p ${JSON.stringify({ metadata: { annotations: FORGED } })}`)
      expect((await ns.get('Pod')).metadata.annotations).toEqual(stored.metadata.annotations)
    })

    test('annotations copied from a signed Pod of the same name admit no other image', async () => {
      const annotations = (await ns.create(pod(images.signed.tag))).metadata.annotations!
      await ns.kubectl('delete pod/web')
      expect(await ns.refuseCreation(pod(images.unsigned.pinned, { annotations }))).toContain(
        DENIED,
      )
    })

    test('a later webhook that adds a label leaves it whole', async () => {
      await later(insisting('/metadata/labels', { mesh: 'on' }))
      expect((await ns.create(pod(images.signed.tag))).metadata.labels).toEqual({ mesh: 'on' })
      await expect.poll(lastValidation).toMatchObject(COVERED)
    })

    test('the signed sidecar of a later webhook is pinned and sealed', async () => {
      await later(sidecar(images.alsoSigned.tag))
      expect(imagesOf(await ns.create(pod(images.signed.tag)))).toEqual([
        images.signed.pinned,
        images.alsoSigned.pinned,
      ])
      await expect.poll(lastValidation).toMatchObject(COVERED)
    })

    test("a later webhook's sidecar gets the digest that the request has for its tag", async () => {
      const { tag, pinned } = images.signed
      await later(sidecar(tag))
      expect(imagesOf(await ns.create(pod(tag)))).toEqual([pinned, pinned])
      const reinvocation = ns.calls().findLast(({ phase }) => phase === 'mutate')!
      await expect
        .poll(() => stage.functions.decisionOf(reinvocation))
        .toMatchObject({ pinned: 1, calls: { registry: 0 } })
    })

    test('a Pod that follows a push gets the new build, also with the seal of its predecessor', async () => {
      const push = () => stage.registry.push(`moving-${onMissing}`, { key: 'team' })
      const { tag } = await push()
      const annotations = (await ns.create(pod(tag))).metadata.annotations!
      await ns.kubectl('delete pod/web')
      const { pinned } = await push()
      expect(imagesOf(await ns.create(pod(tag, { annotations })))).toEqual([pinned])
    })

    test('the unsigned sidecar of a later webhook is denied', async () => {
      await later(sidecar(images.unsigned.tag))
      expect(await ns.refuseCreation(pod(images.signed.tag))).toContain(DENIED)
    })

    test('an unsigned image that comes after the last call of mutate is denied', async () => {
      const rounds = [
        sidecar(images.alsoSigned.tag),
        insisting('/spec/containers/0/image', images.unsigned.pinned),
      ]
      await later((object) => rounds.shift()!(object))
      expect(await ns.refuseCreation(pod(images.signed.tag))).toContain(
        'denied the request: Policy signed failed',
      )
      await expect.poll(lastValidation).toMatchObject({ seal: 'open' })
    })

    test("another Pod's seal, put in by a later webhook, does not open", async () => {
      const { metadata } = await ns.create(pod(images.signed.tag, { name: 'other' }))
      await later(insisting('/metadata/annotations', metadata.annotations))
      const { code } = await ns.attempt('create -f -', pod(images.signed.tag))
      expect(code).toBe(onMissing === 'deny' ? 1 : 0)
      await expect.poll(() => lastValidation()?.seal).toMatch(/^refused/)
    })
  })
})
