import { describe, expect, test } from 'vitest'
import {
  dsseBundle,
  envelopeBundle,
  oci11Referrer,
  tagLayer,
} from '#cli/emulators/publish/formats.ts'
import { OCI_MANIFEST, pushBlob, pushManifest, pushReferrer } from '#cli/emulators/publish/push.ts'
import { BUNDLE_V03 } from '#shared/signature/layouts/bundle.ts'
import { detailsOf } from '../../setup.ts'
import { dsse, list, NOT_OURS, onlyAttested, testRejections } from './rejected-fixtures.ts'
import {
  attestor,
  type Bundle,
  bytesOf,
  fallback,
  hexOf,
  type Image,
  ours,
  push,
  stage,
  statement,
  useRegistries,
} from './setup.ts'

useRegistries()

const OTHER = `sha256:${'b'.repeat(64)}`

describe('a Sigstore bundle does not count when', () => {
  const base64 = 'DSSE payload is not strict base64'
  testRejections([
    {
      name: 'its statement has no subject',
      bundle: statement({ subject: [] }),
      detail: (image) => `statement is for sha256 nothing, expected ${hexOf(image)}`,
    },
    {
      name: 'its statement has an object for its subjects',
      bundle: (image) => statement({ subject: { digest: { sha256: hexOf(image) } } })(image),
      detail: (image) => `statement is for sha256 nothing, expected ${hexOf(image)}`,
    },
    {
      name: 'its subject spells the digest in upper case',
      bundle: (image) =>
        statement({ subject: [{ digest: { sha256: hexOf(image).toUpperCase() } }] })(image),
      detail: (image) =>
        `statement is for sha256 "${hexOf(image).toUpperCase()}", expected ${hexOf(image)}`,
    },
    {
      name: 'its subject has the digest under another algorithm',
      bundle: (image) => statement({ subject: [{ digest: { sha512: hexOf(image) } }] })(image),
      detail: (image) => `statement is for sha256 nothing, expected ${hexOf(image)}`,
    },
    {
      name: 'its payload is not JSON',
      bundle: () => envelopeBundle(Buffer.from('signed'), ours),
      detail: expect.any(String) as unknown as string,
    },
    {
      name: 'its signature is over the payload and not over its pre-authentication encoding',
      bundle: (image) =>
        dsse(image, (bundle) => bundle).then(async (bundle) => {
          const { dsseEnvelope } = bundle as Bundle
          const sig = await ours.sign(Buffer.from(dsseEnvelope.payload, 'base64'))
          const signatures = [{ sig: Buffer.from(sig).toString('base64') }]
          return { ...bundle, dsseEnvelope: { ...dsseEnvelope, signatures } }
        }),
      detail: NOT_OURS,
    },
    {
      name: 'its envelope has no signature',
      bundle: (image) =>
        dsse(image, (bundle) => ({
          ...bundle,
          dsseEnvelope: { ...bundle.dsseEnvelope, signatures: [] },
        })),
      detail: 'DSSE envelope has 0 signatures, expected one',
    },
    ...[
      {
        name: 'has junk in it',
        change: (payload: string) => `${payload.slice(0, 8)}*${payload.slice(8)}`,
      },
      { name: 'is unpadded', change: (payload: string) => `${payload.replaceAll('=', '')}AA` },
      { name: 'is base64url', change: (payload: string) => `-${payload.slice(1)}` },
    ].map(({ name, change }) => ({
      name: `the base64 of its payload ${name}`,
      bundle: (image: Image) =>
        dsse(image, (bundle) => {
          const payload = change(bundle.dsseEnvelope.payload)
          return { ...bundle, dsseEnvelope: { ...bundle.dsseEnvelope, payload } }
        }),
      detail: base64,
    })),
    {
      name: 'its payload is larger than any real one',
      bundle: (image) =>
        dsse(image, (bundle) => ({
          ...bundle,
          dsseEnvelope: { ...bundle.dsseEnvelope, payload: 'A'.repeat(1_500_000) },
        })),
      detail: 'DSSE payload is larger than 1048576 bytes',
    },
    {
      name: 'its payload is missing',
      bundle: (image) =>
        dsse(image, (bundle) => ({
          ...bundle,
          dsseEnvelope: { ...bundle.dsseEnvelope, payload: null },
        })),
      detail: 'DSSE payload is missing',
    },
    {
      name: 'the base64 of its signature is not strict',
      bundle: (image) =>
        dsse(image, (bundle) => {
          const signatures = [{ sig: `${bundle.dsseEnvelope.signatures[0]?.sig} ` }]
          return { ...bundle, dsseEnvelope: { ...bundle.dsseEnvelope, signatures } }
        }),
      detail: 'DSSE signature is not base64 of at most 2048 bytes',
    },
    {
      name: 'it holds neither an envelope nor a message signature',
      bundle: (image) => dsse(image, (bundle) => ({ ...bundle, dsseEnvelope: null })),
      detail: 'bundle holds neither of dsseEnvelope and messageSignature, expected one',
    },
    {
      name: 'it is not an object',
      bundle: async () => [],
      detail: 'bundle media type is nothing, expected versions 0.1 to 0.3',
    },
  ])

  test('its bytes are not JSON', async () => {
    const image = await stage.image()
    const layers = [
      { mediaType: BUNDLE_V03, bytes: bytesOf(await dsseBundle(image, ours)).subarray(0, 200) },
    ]
    await push(stage, image, {}, { layers })
    expect((await stage.verify(image, attestor)).status).toBe('rejected')
  })

  test('the annotation of its manifest says it is something else', async () => {
    const image = await stage.image()
    const predicateType = 'https://cyclonedx.org/bom'
    await push(stage, image, await dsseBundle(image, ours), {
      annotations: { 'dev.sigstore.bundle.predicateType': predicateType },
    })
    stage.registry.requests.length = 0
    const verification = await stage.verify(image, attestor)
    expect(verification.status).toBe('rejected')
    expect(verification).toMatchObject(onlyAttested(`"${predicateType}"`))
    expect(stage.registry.requests.filter(({ url }) => url.includes('/blobs/'))).toEqual([])
  })

  test('the listing names a signature of another image, as cosign writes them by OCI 1.1', async () => {
    const image = await fallback.image()
    const other = await fallback.image()
    const referrer = oci11Referrer([await tagLayer(image, ours)])
    await list(image, [await pushReferrer(fallback.target, other.descriptor, referrer)])
    expect(detailsOf(await fallback.verify(image, attestor))).toEqual([
      `referrer has subject "${other.descriptor.digest}", expected ${image.descriptor.digest}`,
    ])
  })

  test('the listing names something that has no subject', async () => {
    const image = await fallback.image()
    const bytes = bytesOf(await dsseBundle(image, ours))
    const manifest = {
      schemaVersion: 2,
      mediaType: OCI_MANIFEST,
      artifactType: BUNDLE_V03,
      config: await pushBlob(fallback.target, Buffer.from('{}')),
      layers: [await pushBlob(fallback.target, bytes, BUNDLE_V03)],
    }
    await list(image, [await pushManifest(fallback.target, manifest)])
    expect(detailsOf(await fallback.verify(image, attestor))).toEqual([
      `referrer has subject nothing, expected ${image.descriptor.digest}`,
    ])
  })

  test('the listing names a manifest that is gone', async () => {
    const image = await fallback.image()
    await list(image, [{ mediaType: OCI_MANIFEST, digest: OTHER, size: 100 }])
    const verification = await fallback.verify(image, attestor)
    expect(verification.status).toBe('rejected')
    expect(detailsOf(verification)).toEqual(['the referrer is listed but does not exist'])
  })
})
