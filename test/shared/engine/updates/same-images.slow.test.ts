import { describe, expect, test } from 'vitest'
import { withoutContainers, withoutSummaries } from '#test/fakes/denial.ts'
import { policyText } from '#test/fakes/world.ts'
import { policy } from './same-images-setup.ts'
import {
  about,
  aboutPods,
  exception,
  labelled,
  objectOf,
  signed,
  unsigned,
  useSignedImages,
  world,
  write,
} from './setup.ts'

useSignedImages()

const SKIPPED = "has(object.metadata.labels) && 'skip' in object.metadata.labels"

describe('an UPDATE without a new image', () => {
  test('keeps the digest that the mutate phase wrote, wherever the tag points now', async () => {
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

  test('keeps the digest when the object comes under an exception', async () => {
    const engine = await world.engine([aboutPods(), exception(SKIPPED)])
    const manifest = objectOf('Pod', { c: signed.tagged })
    const { stored } = await write(engine, manifest)
    expect((await write(engine, labelled(manifest, { skip: '' }), stored)).stored.spec).toEqual(
      stored.spec,
    )
  })

  test('does not restore the digest under a policy that pins nothing', async () => {
    const spec = '  validationConfigurations: {mutateDigest: false, verifyDigest: false}'
    const engine = await world.engine([aboutPods({ spec })])
    const manifest = objectOf('Deployment', { c: signed.tagged })
    const result = await write(engine, manifest, objectOf('Deployment', { c: signed.pinned }))
    expect(result.stored.spec).toEqual(manifest.spec)
  })
})

describe('an UPDATE that changes what a policy reads', () => {
  test('is admitted with a warning and an audit annotation if the old object failed too', async () => {
    const engine = await world.engine([policy()])
    const object = objectOf('Pod', { c: unsigned.pinned })
    const { validated } = await write(engine, labelled(object, { team: 'mine' }), object)
    const told = 'Policy signed failed: not for this team (already failing before this update)'
    expect(validated.allowed).toBe(true)
    expect(validated.warnings.map(withoutSummaries)).toEqual([told])
    expect(validated.auditAnnotations).toEqual({
      'image-policy-findings': withoutContainers(validated.warnings[0]),
    })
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
      { name: 'is denied for its own violation', spec: '' },
      { name: 'is denied for it while the registry is down too', spec: '', isDown: true },
      { name: 'is denied for it if the other policy does not match the update', spec: ON_NEW_SPEC },
    ])('$name', async ({ spec, isDown }) => {
      if (isDown) world.registry.failures.add({ kind: 'down' })
      const object = objectOf('Pod', { c: signed.pinned })
      const { said } = await write(await engineWith(spec), labelled(object, { bad: '' }), object)
      expect(said).toContain('Policy labels failed: no bad label')
    })

    test('is admitted without a warning if it fixes the violation', async () => {
      const object = objectOf('Pod', { c: signed.pinned })
      const { validated } = await write(await engineWith(''), object, labelled(object, { bad: '' }))
      expect(validated).toMatchObject({ allowed: true, warnings: [] })
    })
  })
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
})
