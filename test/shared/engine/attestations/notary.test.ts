import { describe, expect, test } from 'vitest'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { mint, mintRoot } from '#test/fakes/pki.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { CHAIN, COUNT, layerOf, NOTARY_TYPE, refer, referrer, SBOM, text } from './notary-setup.ts'
import { image, useWorld, validity, verdict } from './setup.ts'

useWorld()

const stranger = mintRoot({ validity, keyName: 'stranger' })
const STRANGERS = [mint({ issuer: stranger, validity, keyName: 'stranger' }), stranger]
describe('referrers with Notary Project signatures of their own', () => {
  test('count beside unsigned and untrusted ones, whose payloads are never used', async () => {
    const one = await image()
    await refer(one, referrer({}, { bomFormat: 'evil' }), null)
    await refer(one, referrer({}, { bomFormat: 'evil too' }), STRANGERS)
    await refer(one)
    expect(await verdict(text(), one)).toBe('admitted')
  })

  test.each<{ name: string; prepare: (one: PushedImage) => Promise<unknown>; reason: RegExp }>([
    {
      name: 'that are not there',
      prepare: async () => {},
      reason: /required artifact type sbom\/cyclone-dx not found; /,
    },
    {
      name: 'of another type, which is named',
      prepare: (one) => refer(one, referrer({ artifactType: 'sbom/spdx' })),
      reason: SIGNATURE_SAYS.otherType('sbom/spdx'),
    },
    {
      name: 'without a signature',
      prepare: (one) => refer(one, referrer(), null),
      reason: /it has no Notary Project signature/,
    },
    {
      name: 'by a stranger',
      prepare: (one) => refer(one, referrer(), STRANGERS),
      reason: /no certificate of the chain is in the ca store/,
    },
    {
      name: 'with two layers and no signature',
      prepare: (one) => refer(one, referrer({ layers: [layerOf(SBOM), layerOf({ a: 1 })] }), null),
      reason: /invalid referrer descriptor, must have only one layer/,
    },
    {
      name: 'with the signature of the image only',
      prepare: async (one) => {
        await refer(one, referrer(), null)
        const payload = { targetArtifact: one.descriptor }
        const { envelope, mediaType } = mintEnvelope({ format: 'COSE', chain: CHAIN, payload })
        await pushReferrer(one.target, one.descriptor, {
          artifactType: NOTARY_TYPE,
          layers: [{ mediaType, bytes: envelope }],
        })
      },
      reason: /it has no Notary Project signature/,
    },
  ])('do not count $name', async ({ prepare, reason }) => {
    const one = await image()
    await prepare(one)
    const found = await verdict(text(`${COUNT} > 0`), one)
    expect(found).toMatch(/^Policy built failed: it is false \(image /)
    expect(found).toMatch(reason)
  })

  test('give no payload before they are verified', async () => {
    const one = await image()
    await refer(one)
    const expression =
      'extractPayload(images.containers[0], attestations.sbom).bomFormat == "CycloneDX"'
    expect(await verdict(text(expression), one)).toMatch(
      /^Policy built error: failed to evaluate policy: failed to get payload: referrer attestation payload cannot be fetch before/,
    )
  })
})
