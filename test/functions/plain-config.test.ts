import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { readConfig } from '#cli/config/files.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { listed, load } from '#test/shared/policy/documents.ts'
import { AUDIT, connect, createDocuments, deploy, exception, start } from './default-deny/setup.ts'

const world = await createWorld()
const { signer, shopWith, defaultDeny } = createDocuments(world)
const signed = await world.push('shop/signed', ['release'])
const unsigned = await world.push('shop/unsigned', [])

const deployment = (image: string): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace: 'shop' })

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

describe.each<[string, object]>([
  ['only the required keys', {}],
  ['retired keys', { defaults: '0.7', staleWebhooks: 'deny', trialUntilDeny: false }],
])('with a config that has %s', (_, config) => {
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
})

describe('the config that the package ships', async () => {
  const { config, policyOptions } = await readConfig('infra/countersign.yaml')

  test('gives a policy that only audits webhooks that fail open', async () => {
    const { policies } = await load([signer('shop', 'release', AUDIT)], policyOptions)
    const target = { kind: 'url', base: 'https://admission.example.com/v1/example/token' } as const
    const shipped = await createDeployment(config, policies)
    const options = toWebhookOptions(shipped, config.clusters[0]!, nodeHash, { target })
    const { mutating, validating } = await generateWebhooks(policies, options)
    const webhooks = [...mutating.webhooks, ...validating.webhooks]
    expect(new Set(webhooks.map((each) => each.failurePolicy))).toEqual(new Set(['Ignore']))
  })

  test('refuses an exception that would apply in every namespace', async () => {
    const { errors } = await load([signer('shop', 'release'), exception(['shop'])], policyOptions)
    expect(listed(errors)).toEqual([expect.stringContaining('clusterWide')])
  })
})
