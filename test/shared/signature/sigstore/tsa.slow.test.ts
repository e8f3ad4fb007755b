import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { toBase64 } from '#shared/bytes.ts'
import { names, permit } from '#test/fakes/constraints.ts'
import {
  extension,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  NULL,
  TIME_STAMPING,
} from '#test/fakes/pki.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import { mintToken, mintTsa, type TokenOptions } from '#test/fakes/tsa.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { AT, judgeBundle } from './setup.ts'
import {
  byUnfit,
  digits,
  GITHUB,
  github,
  iso,
  other,
  response,
  type Setup,
  stamp,
  usual,
  world,
} from './tsa-fixtures.ts'

const middleRoot = mintRoot({ subject: NOTARY_NAME('tsa root'), keyName: 'tsa root' })
const middle = mintIntermediate(middleRoot, { purposes: [TIME_STAMPING] })
const below = mint({
  subject: NOTARY_NAME('tsa'),
  keyName: 'tsa',
  issuer: middle,
  purposes: [TIME_STAMPING],
  purposesCritical: true,
})

describe('a timestamp counts', () => {
  const rsa = mintTsa({ spec: 'RSA 2048' }, { spec: 'RSA 2048' })
  const pss = mintTsa({ spec: 'RSA 2048', pss: true }, { spec: 'RSA 2048', pss: true })
  const p384 = mintTsa({ spec: 'P-384', hash: 'sha384' }, { spec: 'P-384' })
  const chain = [below, middle, middleRoot]
  testVariants<{ name: string } & Setup>(
    [
      { name: 'by the pinned authority, whose certificate is in it', token: {} },
      {
        name: 'by the pinned authority, whose certificate is not in it',
        token: { certificates: [] },
      },
      {
        name: 'by the pinned authority, which does not name its certificate',
        token: { attributes: (all) => all.slice(0, 2) },
      },
      {
        name: 'by a pinned authority with an RSA key',
        token: { chain: rsa.chain },
        trusted: rsa.chain,
      },
      {
        name: 'by a pinned authority with an RSA key and plain rsaEncryption',
        token: { chain: rsa.chain, plainRsa: true, certificates: [] },
        trusted: rsa.chain,
      },
      {
        name: 'by a pinned authority with an RSA key and PSS',
        token: { chain: pss.chain, pss: true },
        trusted: pss.chain,
      },
      {
        name: 'by a pinned authority with a P-384 key',
        token: { chain: p384.chain, digestHash: 'sha384', imprintHash: 'sha512' },
        trusted: p384.chain,
      },
      {
        name: 'by an authority within the name constraints of its root',
        trusted: [mintTsa({}, { extra: [permit(names.directory([['2.5.4.6', 'US']]))] }).root],
      },
      { name: 'by an authority under an intermediate', token: { chain }, trusted: chain },
      {
        name: 'by an authority that is in it alone, under a root',
        token: {},
        trusted: [usual.root],
      },
      {
        name: 'by an authority that is in it alone, under an intermediate of the root',
        token: { chain, certificates: [below] },
        trusted: [middle, middleRoot],
      },
      {
        name: 'by an authority that is in it with its intermediate',
        token: { chain, certificates: [below, middle] },
        trusted: [middleRoot],
      },
      { name: 'granted with modifications', token: {}, status: 1 },
      {
        name: 'in the first second in which the authority is trusted',
        token: {},
        validFor: { start: iso(AT) },
      },
      {
        name: 'in the last second in which the authority is trusted',
        token: {},
        validFor: { start: '2025-01-01T00:00:00Z', end: iso(AT) },
      },
      {
        name: 'whose accuracy reaches beyond all of that',
        token: { accuracy: [der.integer(Uint8Array.of(60))] },
        validFor: { start: iso(AT), end: iso(AT) },
      },
    ],
    oneIn(4),
  )('$name', async (setup) => {
    expect(await stamp(setup)).toMatchObject({ time: AT })
  })

  test.each(['begins', 'ends'] as const)(
    'in the second in which its certificate %s',
    async (end) => {
      const validity =
        end === 'begins'
          ? ([new Date(AT), new Date(AT + 5000)] as const)
          : ([new Date(AT - 5000), new Date(AT)] as const)
      const tsa = mintTsa({ validity })
      expect(await stamp({ token: { chain: tsa.chain }, trusted: tsa.chain })).toMatchObject({
        time: AT,
      })
    },
  )

  test('at a fraction of a second', async () => {
    expect(await stamp({ token: { genTime: digits(AT).replace('Z', '.25Z') } })).toMatchObject({
      time: AT + 250,
    })
  })
})

describe('a timestamp of a trusted authority is unsupported', () => {
  const unknown = extension('1.2.3', NULL, true)
  const weak = mintTsa({ spec: 'RSA 1024' })
  const underWeak = mintTsa({}, { spec: 'RSA 1024' })
  const essV1 = der.sequence(der.oid('1.2.840.113549.1.9.16.2.12'), der.set(der.sequence()))
  test.each<{ name: string; why: string } & Setup>([
    { name: 'over SHA-1', token: { imprintHash: 'sha1' }, why: 'with an imprint in SHA-1' },
    {
      name: 'with an unknown critical extension',
      token: { infoTail: [der.context(1, unknown)] },
      why: 'CN=tsa made it with the critical extension 1.2.3',
    },
    {
      name: 'if it names the certificate that it brings by SHA-1',
      token: { attributes: (all) => [...all.slice(0, 2), essV1] },
      trusted: [usual.root],
      why: 'CN=tsa named its certificate with SHA-1',
    },
    {
      name: 'by a brought certificate whose key is too short',
      token: { chain: weak.chain },
      trusted: [weak.root],
      why: 'CN=tsa has a key that is not supported (public key: found an RSA key of 1024 bits',
    },
    {
      name: 'by a pinned certificate under a root whose key is too short',
      token: { chain: underWeak.chain },
      trusted: underWeak.chain,
      why: 'CN=tsa root has a key that is not supported',
    },
    {
      name: 'by a pinned certificate that is signed with SHA-1',
      ...byUnfit({ hash: 'sha1' }),
      why: 'CN=tsa is signed with ECDSA and SHA-1',
    },
    {
      name: 'by a pinned certificate with an unknown critical extension',
      ...byUnfit({ extra: [unknown] }),
      why: 'CN=tsa has the critical extension 1.2.3',
    },
  ])('$name', async ({ name: _, why, ...setup }) => {
    expect(await stamp(setup)).toEqual({ unsupported: expect.stringContaining(why) })
  })
})

describe('the required number of trusted times', () => {
  const stamps = (bundle: Json): Json[] =>
    bundle.verificationMaterial.timestampVerificationData.rfc3161Timestamps
  const signatureOf = (bundle: Json) => Buffer.from(bundle.messageSignature.signature, 'base64')
  const byOther = (bundle: Json, options: Partial<TokenOptions> = {}) => {
    const token = mintToken({
      message: signatureOf(bundle),
      chain: other.chain,
      genTime: digits(AT),
      signingTime: new Date(AT),
      ...options,
    })
    stamps(bundle).push({ signedTimestamp: toBase64(response(token)) })
    return bundle
  }

  test('counts two authorities as two', async () => {
    const bundle = byOther(world.bundle(GITHUB))
    expect(await judgeBundle(bundle, github(), { thresholds: { times: 2 } })).toMatchObject({
      status: 'verified',
    })
  })

  test('counts a log and an authority as two', async () => {
    const bundle = world.bundle({ timestamps: [AT / 1000] })
    expect(
      await judgeBundle(bundle, world.trustedRoot(), { thresholds: { times: 2 } }),
    ).toMatchObject({ status: 'verified' })
  })

  describe('with an unsupported timestamp of a trusted authority', () => {
    const UNSUPPORTED = {
      status: 'inconclusive',
      error: { code: 'SIGNATURE_UNSUPPORTED', message: expect.stringContaining('in SHA-1') },
    }
    const VERIFIED = { status: 'verified' }
    const REJECTED = { status: 'rejected' }
    const somebodyElse = [{ issuer: 'https://other.test', subject: 'other' }]
    test.each<[string, trusted: number[], Parameters<typeof judgeBundle>[2], object]>([
      ['is not known to be met', [], {}, UNSUPPORTED],
      ['is met by another timestamp', [AT / 1000], {}, VERIFIED],
      ['is not met if it would not suffice', [], { thresholds: { times: 2 } }, REJECTED],
      ['does not matter for another identity', [], { identities: somebodyElse }, REJECTED],
      ['may be zero while the certificate is valid', [], { thresholds: { times: 0 } }, VERIFIED],
      ['is unknown after that', [], { thresholds: { times: 0 }, now: AT + 1e12 }, UNSUPPORTED],
    ])('%s', async (_, timestamps, options, verdict) => {
      const bundle = byOther(world.bundle({ ...GITHUB, timestamps }), { imprintHash: 'sha1' })
      expect(await judgeBundle(bundle, github(), options)).toMatchObject(verdict)
    })
  })

  test('ignores an untrusted timestamp beside a trusted one', async () => {
    const bundle = byOther(world.bundle(GITHUB))
    expect(
      await judgeBundle(bundle, { ...world.trustedRoot(), tlogs: [], ctlogs: [] }),
    ).toMatchObject({ status: 'verified' })
  })
})
