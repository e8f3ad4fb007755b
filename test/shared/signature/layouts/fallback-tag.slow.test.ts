import { afterAll, beforeAll, expect, test } from 'vitest'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { attestorOf, keyPair, openStage } from '../setup.ts'

const stage = await openStage({ referrersApi: false })
const [ours, other] = [keyPair('P-256'), keyPair('P-256', 'other')]
const image = await stage.image()
const DAYS = 365

beforeAll(async () => {
  const signer = localSigner(ours.privateKey)
  const predicateType = 'https://cosign.sigstore.dev/attestation/vuln/v1'
  const manifests = []
  for (let day = 0; day < DAYS; day++) {
    if (day === 200) manifests.push(...(await signImage(stage.target, image, [signer], 'dsse')))
    manifests.push(
      await attest(stage.target, image, signer, {
        predicateType,
        predicate: { day },
        layout: 'dsse',
      }),
    )
  }
  // As cosign writes it, the index says nothing about the types of its entries.
  const listed = manifests.map(({ mediaType, digest, size }) => ({ mediaType, digest, size }))
  const index = { schemaVersion: 2, mediaType: OCI_INDEX, manifests: listed }
  await pushManifest(stage.target, index, { tag: image.descriptor.digest.replace(':', '-') })
}, 120_000)
afterAll(() => stage.close())

async function verify(key: typeof ours) {
  stage.registry.requests.length = 0
  const { status } = await stage.verify(image, await attestorOf(key.publicKey))
  return { status, requests: stage.registry.requests.length }
}

test('a signature among a year of attestations in the fallback tag costs few requests', async () => {
  const { status, requests } = await verify(ours)
  expect(status).toBe('verified')
  expect(requests).toBeLessThan(8)
})

test('"not signed" still needs every entry', async () => {
  const { status, requests } = await verify(other)
  expect(status).toBe('rejected')
  expect(requests).toBeGreaterThan(DAYS)
})
