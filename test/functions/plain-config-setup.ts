import { afterAll, beforeEach, expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { AUDIT, connect, createDocuments, deploy, start } from './default-deny/setup.ts'

const deployment = (image: string): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace: 'shop' })

/** Defines the tests of what holds whichever keys the config has. */
export async function testPlainConfig(config: object) {
  const world = await createWorld()
  const { signer, shopWith, defaultDeny } = createDocuments(world)
  const signed = await world.push('shop/signed', ['release'])
  const unsigned = await world.push('shop/unsigned', [])

  useHeldTimers((ms) => ms > 1000)
  beforeEach(() => world.reset())
  afterAll(() => world.close())

  test('a required scan does not open default deny', async () => {
    const type = 'https://cosign.sigstore.dev/attestation/vuln/v1'
    const scanned = await world.push('shop/scanned', [])
    const scan = { predicateType: type, predicate: {}, layout: 'tag' } as const
    await attest(scanned.target, scanned, world.signers.other, scan)
    const scans = shopWith(
      ['verifyAttestationSignatures(i, attestations.scan, [attestors.other]) > 0'],
      { attestations: [{ name: 'scan', intoto: { type } }] },
    )
    const { admit } = await start(world, [scans, defaultDeny()], { config })
    expect((await admit(podWith([scanned.tagged]))).denial).toMatch(
      /^Policy default-deny failed: no policy names a signer/,
    )
  })

  test('a policy that is removed before the sync changes no verdict', async () => {
    const shop = signer('shop', 'release')
    const synced = await deploy(world, [shop, signer('vendor', 'other')], { config })
    const admit = await connect(world, await deploy(world, [shop], { config }), synced)
    expect((await admit(podWith([signed.tagged]))).denial).toBeUndefined()
    expect((await admit(podWith([unsigned.tagged]))).denial).toMatch(/^Policy shop failed/)
  })

  test('a policy that only audits changes no image, and stops no Pod in an outage', async () => {
    const trial = await start(world, [signer('shop', 'release', AUDIT)], { config })
    const down = await connect(world, 'down', trial)
    for (const admit of [trial.admit, down]) {
      const { denial, object } = await admit(podWith([signed.tagged]))
      expect([denial, listImages(object!)]).toEqual([undefined, [signed.tagged]])
    }
  })

  test('a policy that denies pins a Pod, and leaves a template as it is written', async () => {
    const { admit } = await start(world, [signer('shop', 'release')], { config })
    const pod = (await admit(podWith([signed.tagged]))).object!
    const { template } = Object((await admit(deployment(signed.tagged))).object).spec
    expect([listImages(pod), listImages(template)]).toEqual([[signed.pinned], [signed.tagged]])
  })
}
