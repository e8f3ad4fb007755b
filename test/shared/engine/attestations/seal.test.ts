import { describe, expect, test } from 'vitest'
import {
  createAttestation,
  createAttestationLayer,
  envelopeBundle,
  toBundleReferrer,
  toBytes,
} from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { attest, pushAttestationTag } from '#cli/emulators/publish/sign.ts'
import { SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { type PushedImage, said } from '#test/fakes/world.ts'
import { testVariants } from '#test/runner/variants.ts'
import { blobOf, handedOver, STRICT, urls, validate } from './seal-setup.ts'
import {
  attested,
  image,
  only,
  PROVENANCE,
  policy,
  RIGHT,
  SLSA,
  useWorld,
  VERIFIED,
  world,
} from './setup.ts'

useWorld()

describe('what the seal carries', () => {
  const verifyOnly = () => policy(only(VERIFIED))
  test.each([
    { mode: 'verify', options: {} },
    { mode: 'deny', options: STRICT },
  ])('a verification needs no outside call in validate (onMissing: $mode)', async ({ options }) => {
    const one = await attested()
    const { final } = await handedOver(one, verifyOnly(), options)
    const offline = await world.engine([verifyOnly()], {
      ...options,
      live: () => Promise.reject(new Error('nothing may be found out live')),
    })
    const validated = await validate(offline, final)
    expect(said(validated)).toBe('admitted')
    expect(validated.record).toMatchObject({ seal: 'open', calls: { registry: 0, kms: 0 } })
    expect(urls()).toEqual([])
  })

  describe('a second payload beside the signed one is never read', () => {
    const elsewhere = { ...PROVENANCE, predicate: { builder: { id: 'https://evil.example.com' } } }
    const forged = Buffer.from(JSON.stringify({ predicate: RIGHT })).toString('base64')
    const denial = async (one: PushedImage) => {
      const { final, fresh } = await handedOver(one, policy())
      return said(await validate(fresh, final))
    }
    const REFUSED = /^Policy built failed: no provenance .*both a payload and a dsseEnvelope/

    testVariants(['dsseEnvelope', 'dsseEnv\\u0065lope'])('as %s in an envelope', async (name) => {
      const one = await image()
      const layer = await createAttestationLayer(one, world.signers.release, elsewhere)
      const signed = JSON.parse(Buffer.from(layer.bytes).toString())
      const text = JSON.stringify({ ...signed, dsseEnvelope: { ...signed, payload: forged } })
      const bytes = Buffer.from(text.replace('dsseEnvelope', name))
      await pushAttestationTag(one.target, one.digest, [{ ...layer, bytes }])
      expect(await denial(one)).toMatch(REFUSED)
    })

    testVariants(['dsseEnvelope', 'dsseEnv\\u0065lope'])(
      'beside the %s of a bundle',
      async (name) => {
        const one = await image()
        const statement = toBytes(createAttestation(one, elsewhere))
        const signed = await envelopeBundle(statement, world.signers.release)
        const text = JSON.stringify({ payload: forged, ...signed }).replace('dsseEnvelope', name)
        const referrer = toBundleReferrer(signed, 'dsse', SLSA)
        const layers = referrer.layers.map((layer) => ({ ...layer, bytes: Buffer.from(text) }))
        await pushReferrer(one.target, one.descriptor, { ...referrer, layers })
        expect(await denial(one)).toMatch(REFUSED)
      },
    )
  })

  test('another attestation in place of the sealed one is not read', async () => {
    const one = await attested()
    const { final, fresh } = await handedOver(one, policy())
    const evil = { ...PROVENANCE, predicate: { builder: { id: 'https://new.example.com' } } }
    await attest(one.target, one, world.signers.release, evil)
    expect(said(await validate(fresh, final))).toBe('admitted')
  })

  test('content that does not match the digest of the sealed blob denies', async () => {
    const one = await attested()
    const { final, fresh } = await handedOver(one, policy())
    world.registry.failures.add({ kind: 'wrong-bytes' }, { on: /\/blobs\// })
    expect(said(await validate(fresh, final))).toMatch(
      /^Policy built error: registry \S+ sent a corrupt response, so Countersign could not verify image \S+ \(failed to get payload: .*(hashes to sha256:|expected sha256:|not \d+ bytes)/,
    )
  })

  test('a seal with a changed digest is rejected, and the attestation is verified again', async () => {
    const one = await attested()
    const { final, fresh } = await handedOver(one, policy())
    const annotations = (final.metadata as { annotations: Record<string, string> }).annotations
    const [version, kid, body = '', mac] = annotations[SEAL_ANNOTATION]?.split('.') ?? []
    const text = Buffer.from(body, 'base64url').toString()
    expect(text).toContain(blobOf(one))
    const forged = Buffer.from(text.replace(blobOf(one), `sha256:${'d'.repeat(64)}`)).toString(
      'base64url',
    )
    annotations[SEAL_ANNOTATION] = [version, kid, forged, mac].join('.')
    const validated = await validate(fresh, final)
    expect(said(validated)).toBe('admitted')
    expect(validated.record).toMatchObject({
      seal: 'refused: its MAC does not match this object',
    })
  })

  test('under onMissing: deny, an attestation that the seal does not cover denies', async () => {
    const one = await attested({}, 'other')
    const { final, fresh } = await handedOver(one, verifyOnly(), STRICT)
    expect(said(await validate(fresh, final))).toMatch(/^Policy built failed: it is false \(image /)
    expect(urls()).toEqual([])
  })
})
