import { describe, expect, test } from 'vitest'
import { dsseBundle, toBundleReferrer } from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import {
  attestor,
  bytesOf,
  fallback,
  hexOf,
  type Image,
  message,
  OTHER_HEX,
  ours,
  push,
  stage,
  statement,
  useRegistries,
} from './setup.ts'

useRegistries()

describe('a Sigstore bundle counts', () => {
  test.each(['dsse', 'message'] as const)('with a %s signature', async (layout) => {
    const image = await stage.image()
    const [pushed] = await signImage(stage.target, image, [ours], layout)
    expect((await stage.verify(image, attestor)).candidates).toEqual([
      {
        source: 'bundle',
        location: pushed?.digest,
        verified: true,
        detail: 'signature verifies (ECDSA, sha256)',
      },
    ])
  })

  test.each([
    'application/vnd.dev.sigstore.bundle+json;version=0.1',
    'application/vnd.dev.sigstore.bundle+json;version=0.2',
    'application/vnd.dev.sigstore.bundle+json;version=0.3',
  ])('of media type %s', async (mediaType) => {
    const image = await stage.image()
    const bytes = bytesOf({ ...(await dsseBundle(image, ours)), mediaType })
    await push(stage, image, {}, { artifactType: mediaType, layers: [{ mediaType, bytes }] })
    expect((await stage.verify(image, attestor)).status).toBe('verified')
  })

  test('when its statement is v0.1, or names the image as its second subject', async () => {
    const changes = [
      () => ({ _type: 'https://in-toto.io/Statement/v0.1' }),
      (image: Image) => ({
        subject: [
          { digest: { sha256: OTHER_HEX } },
          { name: 'app', digest: { sha256: hexOf(image) } },
        ],
      }),
    ]
    for (const change of changes) {
      const image = await stage.image()
      await push(stage, image, await statement(change(image))(image))
      expect((await stage.verify(image, attestor)).status).toBe('verified')
    }
  })

  test('with a message digest of SHA-384', async () => {
    const image = await stage.image()
    const digest = await crypto.subtle.digest('SHA-384', new Uint8Array(image.manifest))
    const bundle = await message(image, (good) => ({
      ...good,
      messageSignature: {
        ...good.messageSignature,
        messageDigest: { algorithm: 'SHA2_384', digest: Buffer.from(digest).toString('base64') },
      },
    }))
    await push(stage, image, bundle)
    expect((await stage.verify(image, attestor)).status).toBe('verified')
  })

  test.each([
    { said: 'nothing', told: null },
    { said: 'the empty type', told: 'application/vnd.oci.empty.v1+json' },
    { said: 'an empty string', told: '' },
  ])('when the fallback listing says $said about its type', async ({ told }) => {
    const image = await fallback.image()
    const artifact = toBundleReferrer(await dsseBundle(image, ours), 'dsse')
    await pushReferrer(fallback.target, image.descriptor, {
      ...artifact,
      fallbackArtifactType: told,
    })
    expect((await fallback.verify(image, attestor)).status).toBe('verified')
  })

  test('when its manifest gives its type only through its layer', async () => {
    const image = await stage.image()
    await push(stage, image, await dsseBundle(image, ours), { artifactType: '' })
    expect((await stage.verify(image, attestor)).status).toBe('verified')
  })

  test('beside other artifacts, which are neither read nor counted', async () => {
    const image = await stage.image()
    const sbom = { mediaType: 'application/json', bytes: Buffer.from('{}') }
    await pushReferrer(stage.target, image.descriptor, {
      artifactType: 'application/vnd.cyclonedx+json',
      layers: [sbom],
    })
    await pushReferrer(stage.target, image.descriptor, { artifactType: '', layers: [sbom] })
    expect(await stage.verify(image, attestor)).toEqual({
      status: 'rejected',
      reason: `no signature found for ${stage.registry.host}/app@${image.descriptor.digest}: neither tag sha256-${hexOf(image)}.sig nor a Sigstore bundle among its referrers`,
      summary: 'no signature found',
      candidates: [],
    })
    await signImage(stage.target, image, [ours], 'dsse')
    const verification = await stage.verify(image, attestor)
    expect(verification.status).toBe('verified')
    expect(verification.candidates).toHaveLength(1)
  })
})
