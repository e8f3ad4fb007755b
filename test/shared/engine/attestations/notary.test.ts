import { describe, expect, test } from 'vitest'
import { type PushedReferrer, pushReferrer } from '#cli/emulators/publish/push.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { type Minted, mint, mintIntermediate, mintRoot } from '#test/fakes/pki.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { byNotary, image, only, policy, root, useWorld, validity, verdict } from './setup.ts'

useWorld()

const middle = mintIntermediate(root, { validity })
const CHAIN = [mint({ issuer: middle, validity }), middle, root]
const stranger = mintRoot({ validity, keyName: 'stranger' })
const STRANGERS = [mint({ issuer: stranger, validity, keyName: 'stranger' }), stranger]
const NOTARY_TYPE = 'application/vnd.cncf.notary.signature'

describe('referrers with Notary Project signatures of their own', () => {
  const TYPE = 'sbom/cyclone-dx'
  const SBOM = { bomFormat: 'CycloneDX', serial: 1 }
  const COUNT =
    'verifyAttestationSignatures(images.containers[0], attestations.sbom, [attestors.notary])'
  const text = (
    expression = `${COUNT} > 0 && extractPayload(images.containers[0], attestations.sbom).bomFormat == "CycloneDX"`,
  ) =>
    policy({
      attestors: [byNotary(root)],
      attestations: [{ name: 'sbom', referrer: { type: TYPE } }],
      ...only(expression),
    })

  const layerOf = (content: unknown) => ({
    mediaType: 'application/json',
    bytes: Buffer.from(typeof content === 'string' ? content : JSON.stringify(content)),
  })
  const referrer = (
    changes: Partial<PushedReferrer> = {},
    content: unknown = SBOM,
  ): PushedReferrer => ({
    artifactType: TYPE,
    layers: [layerOf(content)],
    ...changes,
  })

  /** Pushes a referrer of the image and, by default, signs it. */
  async function refer(
    one: PushedImage,
    what: PushedReferrer = referrer(),
    chain: readonly Minted[] | null = CHAIN,
  ) {
    const descriptor = await pushReferrer(one.target, one.descriptor, what)
    if (chain === null) return descriptor
    const { mediaType, digest, size } = descriptor
    const payload = { targetArtifact: { mediaType, digest, size } }
    const { envelope, mediaType: type } = mintEnvelope({ format: 'JWS', chain, payload })
    const layers = [{ mediaType: type, bytes: envelope }]
    await pushReferrer(one.target, descriptor, { artifactType: NOTARY_TYPE, layers })
    return descriptor
  }

  test('count, and the payload is the layer', async () => {
    const one = await image()
    await refer(one)
    expect(await verdict(text(), one)).toBe('admitted')
  })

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

  test('whose layer is not JSON count, but reading the payload is an error', async () => {
    const one = await image()
    await refer(one, referrer({}, 'not JSON'))
    expect(await verdict(text(`${COUNT} > 0`), one)).toBe('admitted')
    expect(await verdict(text(), one)).toMatch(
      /^Policy built error: could not verify image \S+ \(failed to get payload: failed to unmarshal json for attestation sbom: /,
    )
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
