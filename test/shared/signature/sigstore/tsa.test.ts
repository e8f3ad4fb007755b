import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { type Bytes, concat, fromBase64, toBase64, utf8 } from '#shared/bytes.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import { verifyTimestamp } from '#shared/signature/sigstore/tsa.ts'
import { names, permit } from '#test/fakes/constraints.ts'
import { authorityOf } from '#test/fakes/fulcio.ts'
import {
  DIGITAL_SIGNATURE,
  extension,
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  NULL,
  TIME_STAMPING,
} from '#test/fakes/pki.ts'
import { type BundleOptions, type Json, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { mintToken, mintTsa, type TokenOptions } from '#test/fakes/tsa.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { AT, judgeBundle, refused, UNWITNESSED } from './setup.ts'

const keyless = new SigstoreWorld()
const BUNDLE = keyless.bundle({ rekor: 'none', timestamps: [] })

/** The timestamped bytes and their time. */
const SIGNATURE = fromBase64(BUNDLE.messageSignature.signature) as Bytes
const digits = (ms: number) =>
  `${new Date(ms).toISOString().slice(0, 19).replaceAll(/[-:T]/g, '')}Z`
const iso = (ms: number) => new Date(ms).toISOString()

const response = (token: Uint8Array, status = 0) =>
  concat(der.sequence(der.sequence(der.integer(Uint8Array.of(status))), token)) as Bytes

const usual = mintTsa()
const middleRoot = mintRoot({ subject: NOTARY_NAME('tsa root'), keyName: 'tsa root' })
const middle = mintIntermediate(middleRoot, { purposes: [TIME_STAMPING] })
const below = mint({
  subject: NOTARY_NAME('tsa'),
  keyName: 'tsa',
  issuer: middle,
  purposes: [TIME_STAMPING],
  purposesCritical: true,
})

const name = (cn: string) => `C=US, ST=WA, O=Example, CN=${cn}`
const unfit = `${name('tsa')} is not for timestamps only`

interface Setup {
  token?: Partial<TokenOptions>
  /** Of the trusted root, from the authority's own to the anchor; without the first one tokens have to bring it. */
  trusted?: readonly Minted[]
  validFor?: Json
  status?: number
  message?: Bytes
}

async function stamp({
  token = {},
  trusted = usual.chain,
  validFor,
  status,
  message = SIGNATURE,
}: Setup) {
  const root = { ...keyless.trustedRoot(), tlogs: [] }
  root.timestampAuthorities = [authorityOf(trusted, validFor)]
  const { timestampAuthorities } = (await loadTrustedRoots(utf8(JSON.stringify(root))))[0]!
  const made = mintToken({
    message,
    chain: usual.chain,
    genTime: digits(AT),
    signingTime: new Date(AT),
    ...token,
  })
  const result = await verifyTimestamp(response(made, status), SIGNATURE, timestampAuthorities)
  // A bundle that has no other witness is verified exactly if the timestamp counts.
  const bundle = structuredClone(BUNDLE)
  const signedTimestamp = toBase64(response(made, status))
  bundle.verificationMaterial.timestampVerificationData.rfc3161Timestamps = [{ signedTimestamp }]
  expect((await judgeBundle(bundle, root)).status === 'verified').toBe('time' in result)
  return result
}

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

describe('a timestamp does not count', () => {
  const stranger = mintTsa({ keyName: 'stranger' }, { keyName: 'strange root' })
  const twin = mintTsa({ keyName: 'twin' })
  const late = mintTsa({ validity: [new Date(AT + 1000), new Date(AT + 9000)] })
  const early = mintTsa({ validity: [new Date(AT - 9000), new Date(AT - 1000)] })
  const agedRoot = mintTsa({}, { validity: [new Date(AT - 9000), new Date(AT - 1000)] })
  const constrained = mintTsa({}, { extra: [permit(names.directory([['2.5.4.6', 'DE']]))] })
  const violation = `the directory name of ${name('tsa')} violates the name constraints of ${name('tsa root')}, which permit only "C=DE"`
  test.each<{ name: string; why: string } & Setup>([
    {
      name: 'over another signature',
      message: utf8('another') as Bytes,
      why: 'its imprint does not match the signature',
    },
    {
      name: 'by a stranger with a certificate of its own',
      token: { chain: stranger.chain },
      why: 'it has a different signer',
    },
    {
      name: 'by another certificate of the pinned authority',
      token: { chain: twin.chain },
      why: 'it has a different signer',
    },
    {
      name: 'by a stranger, where tokens bring their certificate',
      token: { chain: stranger.chain },
      trusted: [usual.root],
      why: 'its authority does not chain to a trusted certificate',
    },
    {
      name: 'without a certificate, where tokens have to bring it',
      token: { certificates: [] },
      trusted: [usual.root],
      why: 'the certificate of its signer is not in it',
    },
    {
      name: 'without saying which certificate signed, where tokens bring it',
      token: { attributes: (all) => all.slice(0, 2) },
      trusted: [usual.root],
      why: 'its signed attributes do not name the certificate of its signer',
    },
    {
      name: 'that names another certificate than the pinned one',
      token: { named: stranger.signer },
      why: 'its signed attributes do not name the certificate of its signer',
    },
    {
      name: 'whose signature was touched',
      token: { touchSignature: true },
      why: 'its signature does not match the certificate of its signer',
    },
    {
      name: 'with SHA-1 by a stranger',
      token: { chain: stranger.chain, digestHash: 'sha1' },
      trusted: [usual.root],
      why: 'its authority does not chain to a trusted certificate',
    },
    {
      name: 'with SHA-1 over another signature',
      token: { digestHash: 'sha1' },
      message: utf8('another') as Bytes,
      why: 'its imprint does not match the signature',
    },
    {
      name: 'over SHA-1 whose signature was touched',
      token: { imprintHash: 'sha1', touchSignature: true },
      why: 'its signature does not match the certificate of its signer',
    },
    {
      name: 'by a pinned authority outside the name constraints of its root',
      trusted: constrained.chain,
      token: { chain: constrained.chain },
      why: violation,
    },
    {
      name: 'by a brought certificate outside the name constraints of its root',
      trusted: [constrained.root],
      why: violation,
    },
    {
      name: 'of other content than it signed',
      token: { digestOf: utf8('x') },
      why: 'its message digest is not that of its content',
    },
    {
      name: 'that was not granted',
      status: 2,
      why: 'timestamp response has a status other than granted',
    },
    {
      name: 'a second before its authority counts',
      validFor: { start: iso(AT + 1000) },
      why: 'its authority was not trusted at that time',
    },
    {
      name: 'a second after its authority counted',
      validFor: { start: '2025-01-01T00:00:00Z', end: iso(AT - 1000) },
      why: 'its authority was not trusted at that time',
    },
    {
      name: 'a second before its certificate',
      token: { chain: late.chain },
      trusted: late.chain,
      why: 'a certificate of its authority was not valid at its time',
    },
    {
      name: 'a second after its certificate',
      token: { chain: early.chain },
      trusted: early.chain,
      why: 'a certificate of its authority was not valid at its time',
    },
    {
      name: 'a second after the root of its certificate',
      token: { chain: agedRoot.chain },
      trusted: agedRoot.chain,
      why: 'a certificate of its authority was not valid at its time',
    },
    {
      name: 'by an authority for everything',
      ...byUnfit({ purposes: [TIME_STAMPING, '2.5.29.37.0'] }),
      why: unfit,
    },
    {
      name: 'by an authority not critically for timestamps',
      ...byUnfit({ purposesCritical: false }),
      why: unfit,
    },
    {
      name: 'by an authority that may not sign',
      ...byUnfit({ usages: [1] }),
      why: `${name('tsa')} is not for signatures`,
    },
    {
      name: 'by an authority that is one for certificates',
      ...byUnfit({ usages: [DIGITAL_SIGNATURE, 5] }),
      why: `${name('tsa')} has key usage keyCertSign`,
    },
  ])('$name', async ({ name: _, why, ...setup }) => {
    expect(await stamp(setup)).toEqual({ refused: `timestamp: ${why}` })
  })

  test('if no timestamp authority is trusted', async () => {
    const token = mintToken({ message: SIGNATURE, chain: usual.chain, genTime: digits(AT) })
    expect(await verifyTimestamp(response(token), SIGNATURE, [])).toEqual({
      refused: 'timestamp is not from a trusted authority',
    })
  })

  test('by a listed authority whose certificates do not form a chain', async () => {
    expect(await stamp({ trusted: [usual.signer, stranger.root] })).toEqual({
      refused: 'timestamp is not from a trusted authority',
    })
  })
})

describe('a timestamp of a trusted authority is unsupported', () => {
  const unknown = extension('1.2.3', NULL, true)
  const weak = mintTsa({ spec: 'RSA 1024' })
  const underWeak = mintTsa({}, { spec: 'RSA 1024' })
  const essV1 = der.sequence(der.oid('1.2.840.113549.1.9.16.2.12'), der.set(der.sequence()))
  test.each<{ name: string; why: string } & Setup>([
    { name: 'with SHA-1', token: { digestHash: 'sha1' }, why: 'CN=tsa hashed it with SHA-1' },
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
  const world = new SigstoreWorld()
  const other = mintTsa({ keyName: 'second tsa' }, { keyName: 'second root' })
  /** GitHub's kind of root: no logs, several authorities. */
  const github = () => {
    const root = world.trustedRoot()
    Object.assign(root, { tlogs: [], ctlogs: [] })
    root.timestampAuthorities.push(authorityOf(other.chain))
    return root
  }
  const GITHUB: BundleOptions = { rekor: 'none', leaf: { sct: 'none' } }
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

  test('is met by one timestamp under a root without logs', async () => {
    expect(await judgeBundle(world.bundle(GITHUB), github())).toMatchObject({
      status: 'verified',
      times: [AT],
    })
  })

  test('is not met without a timestamp', async () => {
    const bundle = world.bundle({ ...GITHUB, timestamps: [] })
    expect(await judgeBundle(bundle, github())).toEqual(refused(UNWITNESSED))
  })

  test('counts two authorities as two', async () => {
    const bundle = byOther(world.bundle(GITHUB))
    expect(await judgeBundle(bundle, github(), { thresholds: { times: 2 } })).toMatchObject({
      status: 'verified',
    })
  })

  test('counts two timestamps of one authority as one', async () => {
    const bundle = world.bundle({ ...GITHUB, timestamps: [AT / 1000, AT / 1000 + 1] })
    expect(await judgeBundle(bundle, github(), { thresholds: { times: 2 } })).toEqual(
      refused('timestamps from 1 trusted sources, expected 2'),
    )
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

function byUnfit(options: Parameters<typeof mintTsa>[0]): Setup {
  const { chain } = mintTsa(options)
  return { token: { chain }, trusted: chain }
}
