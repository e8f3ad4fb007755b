import { describe, expect, test } from 'vitest'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import {
  dsseBundle,
  envelopeBundle,
  messageBundle,
  signStatement,
} from '#cli/emulators/publish/formats.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { derOf, detailsOf, keyPair } from '../../setup.ts'
import { dsse, list, NOT_OURS, onlyAttested, testRejections } from './rejected-fixtures.ts'
import {
  attestor,
  type Bundle,
  bytesOf,
  fallback,
  hexOf,
  message,
  OTHER_HEX,
  ours,
  push,
  stage,
  statement,
  useRegistries,
} from './setup.ts'

useRegistries()

const theirs = localSigner(keyPair('P-256', 'theirs').privateKey)
describe('a Sigstore bundle does not count when', () => {
  testRejections([
    {
      name: 'another key made its DSSE signature',
      bundle: (image) => dsseBundle(image, theirs),
      detail: NOT_OURS,
    },
    {
      name: 'another key made its message signature',
      bundle: (image) => messageBundle(image, theirs),
      detail: NOT_OURS,
    },
    {
      name: 'its statement is about another image',
      bundle: statement({ subject: [{ digest: { sha256: OTHER_HEX } }] }),
      detail: (image) => `statement is for sha256 "${OTHER_HEX}", expected ${hexOf(image)}`,
    },
    {
      name: 'its payload type was changed after signing',
      bundle: async (image) => {
        const bundle = (await envelopeBundle(
          bytesOf(signStatement(image.descriptor.digest)),
          ours,
          'text/plain',
        )) as Bundle
        return {
          ...bundle,
          dsseEnvelope: { ...bundle.dsseEnvelope, payloadType: 'application/vnd.in-toto+json' },
        }
      },
      detail: NOT_OURS,
    },
    {
      name: 'its payload was changed after signing',
      bundle: (image) =>
        dsse(image, (bundle) => {
          const { predicate: _, ...rest } = signStatement(image.descriptor.digest) as {
            predicate: object
          }
          const payload = bytesOf({ ...rest, predicate: { a: 1 } }).toString('base64')
          return { ...bundle, dsseEnvelope: { ...bundle.dsseEnvelope, payload } }
        }),
      detail: NOT_OURS,
    },
    {
      name: 'its message digest is of another manifest',
      bundle: (image) =>
        message(image, (bundle) => ({
          ...bundle,
          messageSignature: {
            ...bundle.messageSignature,
            messageDigest: { algorithm: 'SHA2_256', digest: Buffer.alloc(32).toString('base64') },
          },
        })),
      detail: 'message digest is not the digest of the image manifest',
    },
    {
      name: 'its message signature is of another image',
      bundle: async (image) => {
        const other = (await messageBundle(await stage.image(), ours)) as Bundle
        const { messageDigest } = ((await messageBundle(image, ours)) as Bundle).messageSignature
        return { ...other, messageSignature: { ...other.messageSignature, messageDigest } }
      },
      detail: NOT_OURS,
    },
    {
      name: 'it holds an envelope and a message signature',
      bundle: async (image) => ({
        ...(await messageBundle(image, ours)),
        ...(await dsseBundle(image, ours)),
      }),
      detail: 'bundle holds both of dsseEnvelope and messageSignature, expected one',
    },
    {
      name: 'its hint names the key that made it',
      bundle: (image) => dsseBundle(image, { ...theirs, hint: ours.hint }),
      detail: NOT_OURS,
    },
    {
      name: 'it brings a public key where a certificate belongs',
      bundle: async (image) => ({
        ...(await dsseBundle(image, theirs)),
        verificationMaterial: {
          certificate: {
            rawBytes: Buffer.from(derOf(keyPair('P-256', 'theirs').publicKey)).toString('base64'),
          },
        },
      }),
      detail: NOT_OURS,
    },
  ])

  test('the registry gives other bytes for its manifest or for its content', async () => {
    for (const on of ['manifests', 'blobs']) {
      const image = await stage.image()
      const [pushed] = await signImage(stage.target, image, [ours], 'dsse')
      const place = on === 'blobs' ? /blobs/ : new RegExp(pushed?.digest ?? '')
      const heal = stage.registry.failures.add({ kind: 'wrong-bytes' }, { on: place })
      const verification = await stage.verify(image, attestor)
      heal()
      expect(verification.status).toBe('inconclusive')
      expect(detailsOf(verification)).toEqual([expect.stringMatching(/content hashes to|bytes$/)])
    }
  })

  test.each([
    { predicateType: 'https://slsa.dev/provenance/v1', named: '"https://slsa.dev/provenance/v1"' },
    { predicateType: undefined, named: 'nothing' },
  ])('its statement is of the predicate type $named', async ({ predicateType, named }) => {
    const image = await stage.image()
    await push(stage, image, await statement({ predicateType })(image))
    expect(await stage.verify(image, attestor)).toMatchObject(onlyAttested(named))
  })

  test('the listing names a referrer of another image', async () => {
    const image = await fallback.image()
    const other = await fallback.image()
    // Our signature of this image in a referrer of the other one: only its subject is wrong.
    const pushed = await push(fallback, other, await dsseBundle(image, ours))
    await list(image, [pushed])
    const verification = await fallback.verify(image, attestor)
    expect(verification.status).toBe('rejected')
    expect(detailsOf(verification)).toEqual([
      `referrer has subject "${other.descriptor.digest}", expected ${image.descriptor.digest}`,
    ])
  })
})
