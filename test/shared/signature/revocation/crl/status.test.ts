import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import type { CertificateStatus } from '#shared/signature/revocation/types.ts'
import {
  askAt,
  extension,
  type KeySpec,
  mint,
  mintIntermediate,
  mintRoot,
} from '#test/fakes/pki.ts'
import type { CrlOptions } from '#test/fakes/revocation.ts'
import {
  type Asked,
  FROM,
  issuer,
  leaf,
  list,
  other,
  said,
  stranger,
  UNTIL,
  URL,
  usages,
} from './setup.ts'

const middle = mintIntermediate(issuer, { extra: askAt({ crl: [URL] }) })

describe('a CRL', () => {
  test.each<{ name: string; options: Partial<CrlOptions>; finding: CertificateStatus }>([
    { name: 'without entries', options: {}, finding: { status: 'good', until: UNTIL } },
    {
      name: 'with an empty sequence of entries',
      options: { entries: der.sequence() },
      finding: { status: 'good', until: UNTIL },
    },
    {
      name: 'of others',
      options: { revoked: [{ certificate: other, reason: 1 }] },
      finding: { status: 'good', until: UNTIL },
    },
    {
      name: 'with the certificate',
      options: { revoked: [{ certificate: other }, { certificate: leaf }] },
      finding: { status: 'revoked', reason: 'unspecified', until: UNTIL },
    },
    {
      name: 'with the certificate, for a compromise',
      options: { revoked: [{ certificate: leaf, reason: 1 }, { certificate: other }] },
      finding: { status: 'revoked', reason: 'keyCompromise', until: UNTIL },
    },
    {
      name: 'with the certificate on hold',
      options: { revoked: [{ certificate: leaf, reason: 6 }] },
      finding: { status: 'revoked', reason: 'certificateHold', until: UNTIL },
    },
    {
      name: 'with the date the certificate became invalid',
      options: {
        revoked: [{ certificate: leaf, reason: 4, invalidFrom: new Date('2026-03-01T00:00:00Z') }],
      },
      finding: {
        status: 'revoked',
        reason: 'superseded',
        invalidFrom: Date.parse('2026-03-01T00:00:00Z'),
        until: UNTIL,
      },
    },
  ])('$name', async ({ options, finding }) => {
    expect(await list(options)).toEqual(finding)
  })

  test.each<KeySpec>(['P-256', 'P-384', 'P-521', 'RSA 2048', 'Ed25519'])(
    'may be signed by a key of kind %s',
    async (spec) => {
      const root = mintRoot({ spec, usages })
      const asked = { issuer: root, certificate: mint({ issuer: root }) }
      expect(said(await list({ issuer: root }, asked))).toBe('good')
      expect(said(await list({ issuer: root, touchSignature: true }, asked))).toBe(
        'the CRL is not signed by the issuer',
      )
    },
  )
})

describe('the status is unknown with a CRL', () => {
  const critical = extension('1.2.3.4', Uint8Array.of(5, 0), true)
  test.each<{ name: string; options: Partial<CrlOptions>; asked?: Asked; detail: string }>([
    {
      name: 'of another issuer',
      options: { issuer: stranger },
      detail: 'the CRL is not signed by the issuer',
    },
    {
      name: 'in the name of the issuer by somebody else',
      options: { signer: stranger },
      detail: 'the CRL is not signed by the issuer',
    },
    {
      name: 'by the issuer in the name of somebody else',
      options: { issuer: stranger, signer: issuer },
      detail: 'the CRL is from a different issuer',
    },
    {
      name: 'with a broken signature',
      options: { touchSignature: true },
      detail: 'the CRL is not signed by the issuer',
    },
    {
      name: 'with a SHA-1 signature',
      options: { signHash: 'sha1' },
      detail: 'the CRL is not signed by the issuer',
    },
    {
      name: 'by an issuer whose certificate is not for CRLs',
      options: {},
      asked: { issuer: mintRoot() },
      detail: 'the CRL is from an issuer that may not sign CRLs',
    },
    {
      name: 'with an unknown critical extension',
      options: { extensions: [critical] },
      detail: 'the CRL has extension 1.2.3.4, not supported',
    },
    {
      name: 'that is a delta CRL',
      options: { extensions: [extension('2.5.29.27', der.integer(Uint8Array.of(1)), true)] },
      detail: 'the CRL has extension 2.5.29.27, not supported',
    },
  ])('$name', async ({ options, asked, detail }) => {
    expect(await list(options, asked)).toEqual({ status: 'unknown', detail })
  })
})

describe('the scope of a CRL', () => {
  const scope = (...members: Uint8Array[]) => [
    extension('2.5.29.28', der.sequence(...members), true),
  ]
  const yes = Uint8Array.of(0xff)
  const flag = (number: number) => der.contextPrimitive(number, yes)
  const at = (url: string) =>
    der.context(0, der.context(0, der.contextPrimitive(6, new TextEncoder().encode(url))))
  const kind = 'the CRL is for another kind of certificates'
  const place = 'the CRL is for another distribution point'
  test.each<{ name: string; members: Uint8Array[]; leaf: string; authority: string }>([
    { name: 'everything', members: [], leaf: 'good', authority: 'good' },
    {
      name: 'a distribution point that both certificates name',
      members: [at(URL)],
      leaf: 'good',
      authority: 'good',
    },
    {
      name: 'a distribution point that only the signer names',
      members: [at('http://crl.example.com/b.crl')],
      leaf: 'good',
      authority: place,
    },
    {
      name: 'a distribution point that neither names',
      members: [at('http://crl.example.com/c.crl')],
      leaf: place,
      authority: place,
    },
    {
      name: 'a distribution point without a URL',
      members: [der.context(0, der.context(1, new Uint8Array()))],
      leaf: place,
      authority: place,
    },
    { name: 'end entities', members: [flag(1)], leaf: 'good', authority: kind },
    { name: 'authorities', members: [flag(2)], leaf: kind, authority: 'good' },
    { name: 'attribute certificates', members: [flag(5)], leaf: kind, authority: kind },
    {
      name: 'some reasons',
      members: [der.contextPrimitive(3, Uint8Array.of(1, 0x40))],
      leaf: 'the CRL covers only some revocation reasons',
      authority: 'the CRL covers only some revocation reasons',
    },
    {
      name: 'other issuers',
      members: [flag(4)],
      leaf: 'the CRL is indirect, which is not supported',
      authority: 'the CRL is indirect, which is not supported',
    },
  ])('is $name: $leaf for a signer, $authority for an authority', async (row) => {
    const extensions = scope(...row.members)
    expect(said(await list({ extensions }))).toBe(row.leaf)
    expect(said(await list({ extensions }, { certificate: middle }))).toBe(row.authority)
  })

  test.each([
    { name: 'a flag that is no boolean', members: [der.contextPrimitive(1, Uint8Array.of(1))] },
    { name: 'members out of order', members: [flag(2), flag(1)] },
  ])('with $name is malformed', async ({ members }) => {
    await expect(list({ extensions: scope(...members) })).rejects.toThrow(
      expect.objectContaining({ code: 'SIGNATURE_MALFORMED' }),
    )
  })
})

describe('time', () => {
  test.each([
    { name: 'in its first instant', now: FROM, good: 'good', revoked: 'revoked', held: 'revoked' },
    {
      name: 'five seconds before it, as clocks differ',
      now: FROM - 5000,
      good: 'good',
      revoked: 'revoked',
      held: 'revoked',
    },
    {
      name: 'earlier',
      now: FROM - 5001,
      good: 'the CRL is not valid yet',
      revoked: 'the CRL is not valid yet',
      held: 'the CRL is not valid yet',
    },
    { name: 'in its last instant', now: UNTIL, good: 'good', revoked: 'revoked', held: 'revoked' },
    {
      name: 'a millisecond later, when only a hold may have been lifted',
      now: UNTIL + 1,
      good: 'the CRL has expired',
      revoked: 'revoked',
      held: 'the CRL has expired',
    },
  ])('a list $name', async ({ now, good, revoked, held }) => {
    expect(said(await list({}, { now }))).toBe(good)
    expect(said(await list({ revoked: [{ certificate: leaf }] }, { now }))).toBe(revoked)
    expect(said(await list({ revoked: [{ certificate: leaf, reason: 6 }] }, { now }))).toBe(held)
  })
})
