import { describe, expect, test } from 'vitest'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { callFor, requestFor } from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
import {
  model,
  policy,
  signed,
  UNSIGNED,
  unsigned,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'
import { deployment, keysOf, PODS } from './unsealed-workloads-setup.ts'

useSignedImages()

describe('a workload under pin: pods', () => {
  test('costs mutate no call to the registry', async () => {
    const engine = await world.engine([policy()])
    const { askedByValidate } = await write(engine, deployment(signed.tagged), null, PODS)
    expect(world.registry.requests).toHaveLength(askedByValidate)
  })

  test.each([
    { kind: 'Deployment', seal: undefined, logged: 'unused' },
    { kind: 'Deployment', seal: 'v1.old.e30.x', logged: 'unused' },
    { kind: 'Pod', seal: undefined, logged: 'absent' },
  ] as const)('as a $kind with the seal $seal is logged as $logged', async (row) => {
    const annotations = row.seal === undefined ? {} : { [SEAL_ANNOTATION]: row.seal }
    const request = requestFor(withMetadata(workload(row.kind, signed.pinned), { annotations }))
    const { record } = await (await world.engine([policy()])).validate(request, callFor(PODS))
    expect(record.seal).toBe(row.logged)
  })

  test('gets the digests of every webhook where only one of them has sealed', async () => {
    const only = (image: string) => `  matchImageReferences: [{glob: "${image}*"}]`
    const engine = await world.engine([
      policy({ name: 'pods', spec: only(signed.reference) }),
      policy({
        name: 'models',
        group: 'apps',
        resource: 'deployments',
        spec: only(model.reference),
      }),
      policy({ name: 'digests', spec: '  validationConfigurations: {mutateDigest: false}' }),
    ])
    const withModel = (image: string) => ({
      template: {
        spec: {
          containers: [
            { name: 'app', image: signed.tagged },
            { name: 'model', image },
          ],
        },
      },
    })
    const sent = { ...deployment(signed.tagged), spec: withModel(model.tagged) }
    const webhooks = [['models'], ['pods'], ['digests']]
    expect(await write(engine, sent, null, { ...PODS, webhooks })).toMatchObject({
      spec: withModel(model.pinned),
      said: 'admitted',
    })
  })
})

describeVariants([
  { name: 'kubernetes_manifest', by: 'Terraform', managedFields: [] },
  { name: 'a typed resource', by: '', managedFields: [{ manager: 'HashiCorp' }] },
])('a workload that Terraform writes as $name', ({ by, managedFields }) => {
  const manifest = (kind: 'Deployment' | 'Job', image: string) =>
    withMetadata(workload(kind, image), { managedFields })

  test.each([
    { name: 'a digest', image: () => signed.pinned, keepsAnnotations: false },
    { name: 'another digest', image: () => model.pinned, keepsAnnotations: true },
    { name: 'the tag of its stored digest', image: () => signed.tagged, keepsAnnotations: true },
  ])('is stored as sent under pin: pods, with $name', async ({ image, keepsAnnotations }) => {
    const engine = await world.engine([policy()])
    const old = (await write(engine, manifest('Deployment', signed.tagged), null, { by })).stored
    const annotations = keepsAnnotations ? objectAt(old, 'metadata', 'annotations') : {}
    const sent = withMetadata(manifest('Deployment', image()), { annotations })
    for (const before of [null, old]) {
      const { stored, said } = await write(engine, sent, before, { ...PODS, by })
      expect([stored, said]).toEqual([sent, 'admitted'])
    }
  })

  test('is denied with an unsigned image, and while the registry is down', async () => {
    const engine = await world.engine([policy()])
    const send = async (image: string) =>
      (await write(engine, manifest('Deployment', image), null, { ...PODS, by })).said
    expect(await send(unsigned.tagged)).toContain(UNSIGNED)
    world.registry.failures.add({ kind: 'down' })
    expect(await send(signed.tagged)).toContain('is unavailable')
  })

  test.each([
    { name: 'in a Job', kind: 'Job', pin: 'pods' },
    { name: 'where workloads are pinned', kind: 'Deployment', pin: 'workloads' },
  ] as const)('gets its stored digest back $name', async ({ kind, pin }) => {
    const [old, sent] = [manifest(kind, signed.pinned), manifest(kind, signed.tagged)]
    const { spec } = await write(await world.engine([policy()]), sent, old, { pin, by })
    expect(spec).toEqual(old.spec)
  })

  test('gets no record of its digests where workloads are pinned', async () => {
    const sent = manifest('Deployment', signed.pinned)
    const { stored } = await write(await world.engine([policy()]), sent, null, { by })
    expect(keysOf(stored)).toEqual([OUTCOMES_ANNOTATION, SEAL_ANNOTATION])
  })
})

test.each(['Terraform', 'HashiCorp'])(
  "a workload with a label from the manager %s keeps its digest in another tool's apply",
  async (manager) => {
    const [old, sent] = [signed.pinned, signed.tagged].map((image) =>
      withMetadata(deployment(image), { managedFields: [{ manager }] }),
    )
    const { spec } = await write(await world.engine([policy()]), sent!, old!, {
      ...PODS,
      by: 'flux',
    })
    expect(spec).toEqual(old!.spec)
  },
)
