import * as pki from 'pkijs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { Bytes } from '#shared/bytes.ts'
import { encodeRequest } from '#shared/signature/revocation/ocsp.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import { DIGITAL_SIGNATURE, type Minted } from '#test/fakes/pki.ts'
import { OCSP_SIGNING } from '#test/fakes/revocation.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import {
  type CertificatePlan,
  CRL_URL,
  type CrlPlan,
  DNS_NAME,
  OCSP_URL,
  type OcspPlan,
  ourMaker,
  pkijsMaker,
  type Suite,
} from './makers.ts'
import { NOW, ours, pkijs, type Reader } from './readers.ts'

// pkijs checks the certificate of an OCSP responder against the system's clock.
beforeAll(() => void vi.useFakeTimers({ now: NOW, toFake: ['Date'] }))
afterAll(() => void vi.useRealTimers())

const period = (from: string, to: string) => [new Date(from), new Date(to)] as const
const PAST = period('2026-01-01', '2026-05-01')
const FUTURE = period('2026-07-01', '2026-08-01')

async function ask<T>(question: (reader: Reader) => T | Promise<T>) {
  return { ours: await question(ours), pkijs: await question(pkijs) }
}
const both = <T>(answer: T) => ({ ours: answer, pkijs: answer })

function flip(bytes: Bytes, at: number, bit = 0): Bytes {
  return bytes.map((byte, index) => (index === at ? byte ^ (1 << bit) : byte))
}

const P256: Suite = { spec: 'P-256', hash: 'sha256' }

describeVariants(
  [
    ['our writer', ourMaker],
    ['pkijs', pkijsMaker],
  ],
  (_, at) => at === 1,
)('made by %s', async (_, makerOf) => {
  const make = makerOf(P256)
  const root = await make.certificate({ name: 'root', ca: {} })
  const issue = (name: string, plan: Partial<CertificatePlan> = {}) =>
    make.certificate({ name, issuer: root, ...plan })
  const leaf = await issue('leaf')
  const other = await issue('other')
  const stranger = await make.certificate({ name: 'stranger', ca: {} })
  const impostor = await make.certificate({ name: 'root', keyName: 'impostor', ca: {} })
  const responderOf = (plan: Partial<CertificatePlan>) =>
    issue('responder', { purposes: [OCSP_SIGNING], ...plan })
  const responder = await responderOf({})

  test.each<[string, Partial<CertificatePlan>, object]>([
    ['a signer', {}, { names: [DNS_NAME], ocspUrls: [OCSP_URL], crlUrls: [CRL_URL] }],
    ['an authority', { ca: {} }, { ca: true, pathLength: undefined }],
    ['a path length of 0', { ca: { pathLength: 0 } }, { pathLength: 0 }],
    ['a path length of 200', { ca: { pathLength: 200 } }, { pathLength: 200 }],
    ['several key usages', { usages: [1, 4] }, { usages: ['contentCommitment', 'keyAgreement'] }],
    [
      'a purpose with large arcs',
      { purposes: ['1.3.6.1.4.1.57264.1'] },
      { purposes: ['1.3.6.1.4.1.57264.1'] },
    ],
    [
      'a serial number with its high bit set',
      { serial: Uint8Array.of(0x80, 1) },
      { serial: '008001' },
    ],
    [
      'times on both sides of 2000 and 2050',
      { validity: period('1999-12-31', '2050-01-01') },
      { validity: [Date.parse('1999-12-31'), Date.parse('2050-01-01')] },
    ],
  ])('both read the same fields of a certificate with %s', async (_, plan, expected) => {
    const { der } = await issue('subject', plan)
    expect(ours.fields(der)).toEqual(pkijs.fields(der))
    expect(ours.fields(der)).toMatchObject(expected)
  })

  /** A leaf below intermediates, the first of which is issued by the root. */
  async function chainOf(...plans: Partial<CertificatePlan>[]): Promise<Minted[]> {
    const chain: Minted[] = []
    for (const [at, plan] of plans.entries()) {
      chain.unshift(await issue(`level ${at}`, { issuer: chain[0] ?? root, ...plan }))
    }
    return chain
  }

  test.each<[string, Partial<CertificatePlan>[], boolean]>([
    ['a leaf of the root', [{}], true],
    ['two intermediates', [{ ca: { pathLength: 1 } }, { ca: { pathLength: 0 } }, {}], true],
    ['a leaf in its last second', [{ validity: [PAST[0], NOW] }], true],
    ['an expired leaf', [{ validity: PAST }], false],
    ['a leaf that is not valid yet', [{ validity: FUTURE }], false],
    ['an expired intermediate', [{ ca: {}, validity: PAST }, {}], false],
    ['another root', [{ issuer: stranger }], false],
    ["the root's name with another key", [{ issuer: impostor }], false],
    ['an intermediate that is no authority', [{}, {}], false],
    [
      'an intermediate that may not sign certificates',
      [{ ca: {}, usages: [DIGITAL_SIGNATURE] }, {}],
      false,
    ],
  ])('both judge a chain with %s alike', async (_, plans, expected) => {
    const chain = (await chainOf(...plans)).map(({ der }) => der)
    expect(await ask((reader) => reader.trusts(chain, root.der))).toEqual(both(expected))
  })

  const askCrl = (list: Bytes) => ask((reader) => reader.crl(list, leaf.der, root.der))

  test.each<[string, Partial<CrlPlan>, string]>([
    ['no entries', {}, 'good'],
    ['other certificates', { revoked: [other, responder] }, 'good'],
    ['the certificate', { revoked: [leaf] }, 'revoked: unspecified'],
    [
      'the certificate among others',
      { revoked: [other, leaf, responder], reason: 1 },
      'revoked: keyCompromise',
    ],
    ['the certificate on hold', { revoked: [leaf], reason: 6 }, 'revoked: certificateHold'],
    ['a next update in the past', { update: PAST }, 'unknown'],
    ['an expired hold', { revoked: [leaf], reason: 6, update: PAST }, 'unknown'],
    ['a date in the future', { update: FUTURE }, 'unknown'],
    ['another issuer', { issuer: stranger }, 'unknown'],
    ["another name with the issuer's signature", { issuer: stranger, signer: root }, 'unknown'],
    ['the signature of another key', { signer: impostor }, 'unknown'],
  ])('both read a CRL with %s alike', async (_, plan, expected) => {
    expect(await askCrl(await make.crl({ issuer: root, ...plan }))).toEqual(both(expected))
  })

  const askOcsp = (response: Bytes) => ask((reader) => reader.ocsp(response, leaf.der, root.der))

  test.each<[string, Partial<OcspPlan>, string]>([
    ['a good status', {}, 'good'],
    ['a revocation', { status: {} }, 'revoked: unspecified'],
    ['a revocation and its reason', { status: { reason: 4 } }, 'revoked: superseded'],
    ['an unknown status', { status: 'unknown' }, 'unknown'],
    ['a certificate ID in SHA-256', { hash: 'sha256' }, 'good'],
    ['a responder named by its key', { byKey: true }, 'good'],
    ['a delegated responder', { signer: responder }, 'good'],
    [
      'a revocation by a delegated responder',
      { signer: responder, status: { reason: 1 } },
      'revoked: keyCompromise',
    ],
    ['a signer that is not for OCSP', { signer: other }, 'unknown'],
    ['an expired responder', { signer: await responderOf({ validity: PAST }) }, 'unknown'],
    ["another issuer's responder", { signer: await responderOf({ issuer: stranger }) }, 'unknown'],
    ["the issuer's name with another key", { signer: impostor }, 'unknown'],
    ['another certificate', { certificate: other }, 'unknown'],
    ['the same serial number of another issuer', { issuer: stranger, signer: root }, 'unknown'],
    ['a next update in the past', { update: PAST }, 'unknown'],
    ['a date in the future', { update: FUTURE }, 'unknown'],
  ])('both read an OCSP response with %s alike', async (_, plan, expected) => {
    const response = await make.ocsp({ certificate: leaf, issuer: root, ...plan })
    expect(await askOcsp(response)).toEqual(both(expected))
  })

  test('pkijs reads our OCSP request as one about the certificate', async () => {
    const bytes = await encodeRequest(parseCertificate(leaf.der), parseCertificate(root.der))
    const expected = await pki.CertID.create(pki.Certificate.fromBER(leaf.der), {
      issuerCertificate: pki.Certificate.fromBER(root.der),
      hashAlgorithm: 'SHA-1',
    })
    const { requestList } = pki.OCSPRequest.fromBER(bytes).tbsRequest
    expect(requestList.map(({ reqCert }) => reqCert.isEqual(expected))).toEqual([true])
  })

  testVariants<Suite>([
    { spec: 'P-384', hash: 'sha384' },
    { spec: 'P-521', hash: 'sha512' },
    { spec: 'RSA 2048', hash: 'sha256' },
    { spec: 'RSA 2048', hash: 'sha512' },
    { spec: 'RSA 2048', hash: 'sha384', pss: true },
  ])('both verify the signatures of %j', async (suite) => {
    const maker = makerOf(suite)
    const issuer = await maker.certificate({ name: 'root', ca: {} })
    const certificate = await maker.certificate({ name: 'leaf', issuer })
    const list = await maker.crl({ issuer })
    const response = await maker.ocsp({ certificate, issuer })
    const answers = await ask(async (reader) => [
      await reader.trusts([certificate.der], issuer.der),
      await reader.trusts([flip(certificate.der, certificate.der.length - 1)], issuer.der),
      await reader.crl(list, certificate.der, issuer.der),
      await reader.ocsp(response, certificate.der, issuer.der),
    ])
    expect(answers).toEqual(both([true, false, 'good', 'good']))
  })

  // pkijs reads BER and may forgive damage outside the signed part, so a flipped bit asks more of ours.
  test.each<[string, Bytes, (reader: Reader, bytes: Bytes) => Promise<boolean>]>([
    ['a certificate', leaf.der, (reader, bytes) => reader.trusts([bytes], root.der)],
    [
      'a CRL',
      await make.crl({ issuer: root, revoked: [other], reason: 1 }),
      async (reader, bytes) => (await reader.crl(bytes, leaf.der, root.der)) !== 'unknown',
    ],
    [
      'an OCSP response',
      await make.ocsp({ certificate: leaf, issuer: root, signer: responder }),
      async (reader, bytes) => (await reader.ocsp(bytes, leaf.der, root.der)) !== 'unknown',
    ],
  ])(
    'neither accepts %s that is cut short, and ours none with a flipped bit',
    async (_, bytes, accepts) => {
      expect(await ask((reader) => accepts(reader, bytes))).toEqual(both(true))
      for (const length of [0, 1, bytes.length >> 1, bytes.length - 1]) {
        expect(await ask((reader) => accepts(reader, bytes.slice(0, length)))).toEqual(both(false))
      }
      const accepted = []
      for (const at of bytes.keys()) {
        const damaged = flip(bytes, at, at % 8)
        if (await accepts(ours, damaged))
          accepted.push({ at, byPkijs: await accepts(pkijs, damaged) })
      }
      expect(accepted).toEqual([])
    },
  )

  // RFC 5280, section 6.1.4. pkijs parses the constraint and does not enforce it.
  test('only ours refuses a path that is longer than an authority allows', async () => {
    const chain = (await chainOf({ ca: { pathLength: 0 } }, { ca: {} }, {})).map(({ der }) => der)
    const answers = await ask((reader) => reader.trusts(chain, root.der))
    expect(answers).toEqual({ ours: false, pkijs: true })
  })

  test('an expired CRL still revokes for us, as the Notary Project specifies', async () => {
    const list = await make.crl({ issuer: root, revoked: [leaf], reason: 1, update: PAST })
    expect(await askCrl(list)).toEqual({ ours: 'revoked: keyCompromise', pkijs: 'unknown' })
  })
})
