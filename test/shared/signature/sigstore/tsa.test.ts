import { describe, expect, test } from 'vitest'
import { type Bytes, utf8 } from '#shared/bytes.ts'
import { verifyTimestamp } from '#shared/signature/sigstore/tsa.ts'
import { names, permit } from '#test/fakes/constraints.ts'
import { DIGITAL_SIGNATURE, TIME_STAMPING } from '#test/fakes/pki.ts'
import { mintToken, mintTsa } from '#test/fakes/tsa.ts'
import { AT, judgeBundle, refused, UNWITNESSED } from './setup.ts'
import {
  byUnfit,
  digits,
  GITHUB,
  github,
  iso,
  response,
  type Setup,
  SIGNATURE,
  stamp,
  usual,
  world,
} from './tsa-fixtures.ts'

const name = (cn: string) => `C=US, ST=WA, O=Example, CN=${cn}`
const unfit = `${name('tsa')} is not for timestamps only`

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
  test.each<{ name: string; why: string } & Setup>([
    { name: 'with SHA-1', token: { digestHash: 'sha1' }, why: 'CN=tsa hashed it with SHA-1' },
  ])('$name', async ({ name: _, why, ...setup }) => {
    expect(await stamp(setup)).toEqual({ unsupported: expect.stringContaining(why) })
  })
})

describe('the required number of trusted times', () => {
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

  test('counts two timestamps of one authority as one', async () => {
    const bundle = world.bundle({ ...GITHUB, timestamps: [AT / 1000, AT / 1000 + 1] })
    expect(await judgeBundle(bundle, github(), { thresholds: { times: 2 } })).toEqual(
      refused('timestamps from 1 trusted sources, expected 2'),
    )
  })
})
