import { describe, expect, test } from 'vitest'
import { verifyNotary } from '#shared/signature/notary/verify.ts'
import { ARTIFACT, type EnvelopeOptions, mintEnvelope } from '#test/fakes/notary.ts'
import { type KeySpec, mint } from '#test/fakes/pki.ts'
import { AFTER, CHAIN, intermediate, leaf, NOW, policyOf, root, verdict, verify } from './setup.ts'

const FORMATS = ['JWS', 'COSE'] as const
const SPECS: readonly KeySpec[] = ['RSA 2048', 'RSA 3072', 'RSA 4096', 'P-256', 'P-384', 'P-521']

describe('a Notary Project signature', () => {
  test.each(SPECS.flatMap((spec) => FORMATS.map((format) => ({ spec, format }))))(
    'by a key of kind $spec in $format verifies',
    async ({ spec, format }) => {
      const chain = [mint({ spec, issuer: intermediate }), intermediate, root]
      const found = await verify({ format, chain })
      expect(verdict(found)).toBe('verified')
      expect(found).toMatchObject({ signer: 'C=US, ST=WA, O=Example, CN=signer' })
      const touched = await verify({ format, chain, touchSignature: true })
      expect(verdict(touched)).toBe(
        'rejected: the signature does not match the certificate in the envelope',
      )
    },
  )

  test.each(FORMATS)('by one self-signed certificate in %s verifies', async (format) => {
    const alone = mint()
    expect(verdict(await verify({ format, chain: [alone] }, { ca: [alone] }))).toBe('verified')
  })
})

describe.each(FORMATS)('in %s', (format) => {
  const SCHEME = 'io.cncf.notary.signingScheme'
  const TIME = 'io.cncf.notary.signingTime'
  const AUTHENTIC = 'io.cncf.notary.authenticSigningTime'
  const EXPIRY = 'io.cncf.notary.expiry'
  const malformed = (message: string) => `inconclusive: SIGNATURE_MALFORMED: ${message}`
  const authority = {
    crit: [SCHEME, AUTHENTIC],
    [SCHEME]: 'notary.x509.signingAuthority',
    [TIME]: undefined,
    [AUTHENTIC]: { time: '2026-01-01T00:00:00Z' },
  }

  test.each<{ name: string; signed: EnvelopeOptions['signed']; expected: string }>([
    {
      name: 'an unknown critical attribute is inconclusive',
      signed: { crit: [SCHEME, 'com.example.new'], 'com.example.new': 'x' },
      expected: malformed('critical attribute "com.example.new" is not supported'),
    },
    {
      name: 'a critical attribute that is not there is inconclusive',
      signed: { crit: [SCHEME, EXPIRY] },
      expected: malformed(`critical attribute ${EXPIRY} is missing`),
    },
    {
      name: 'a critical attribute named twice is inconclusive',
      signed: { crit: [SCHEME, SCHEME] },
      expected: malformed(`attribute ${SCHEME} is marked critical twice`),
    },
    {
      name: 'a critical verification plugin is inconclusive',
      signed: {
        crit: [SCHEME, 'io.cncf.notary.verificationPlugin'],
        'io.cncf.notary.verificationPlugin': 'com.example.plugin',
      },
      expected: malformed('verification plugin "com.example.plugin" is not supported'),
    },
    {
      name: 'a verification plugin that is not critical is inconclusive as well',
      signed: { 'io.cncf.notary.verificationPlugin': 'com.example.plugin' },
      expected: malformed('verification plugin "com.example.plugin" is not supported'),
    },
    {
      name: 'a signing scheme that is not critical is inconclusive',
      signed: { crit: [EXPIRY], [EXPIRY]: { time: '2027-01-01T00:00:00Z' } },
      expected: malformed(`attribute ${SCHEME} is not marked critical`),
    },
    {
      name: 'an unknown signing scheme is inconclusive',
      signed: { [SCHEME]: 'notary.other' },
      expected: malformed('signing scheme "notary.other" is not supported'),
    },
    {
      name: 'an empty list of critical attributes is inconclusive',
      signed: { crit: [] },
      expected: malformed(`${format} has no crit`),
    },
    {
      name: 'another payload type is inconclusive',
      signed: { cty: 'text/plain' },
      expected: malformed('payload type "text/plain" is not supported'),
    },
    {
      name: 'an algorithm outside the six is inconclusive',
      signed: { alg: 'RS256' },
      expected: malformed(`${format} algorithm "RS256" is not supported`),
    },
    {
      name: 'an algorithm that is not the key’s is rejected',
      signed: { alg: 'ES384' },
      expected: 'rejected: the algorithm is ES384, the key is ECDSA P-256',
    },
    {
      name: 'a signature without a signing time is inconclusive',
      signed: { [TIME]: undefined },
      expected: malformed(
        `attribute ${TIME} is not an ${format === 'JWS' ? 'RFC 3339' : 'epoch'} time`,
      ),
    },
    {
      name: 'a signing time that is not a time is inconclusive',
      signed: { [TIME]: 'yesterday' },
      expected: malformed(
        `attribute ${TIME} is not an ${format === 'JWS' ? 'RFC 3339' : 'epoch'} time`,
      ),
    },
    {
      name: 'the time of a signing authority in the other scheme is inconclusive',
      signed: { [AUTHENTIC]: { time: '2026-01-01T00:00:00Z' } },
      expected: malformed(`attribute ${AUTHENTIC} is not for scheme notary.x509`),
    },
    {
      name: 'the time of a signing authority that is not critical is inconclusive',
      signed: { ...authority, crit: [SCHEME] },
      expected: malformed(`attribute ${AUTHENTIC} is not marked critical`),
    },
    {
      name: 'an expiry that is not critical is inconclusive',
      signed: { [EXPIRY]: { time: '2027-01-01T00:00:00Z' } },
      expected: malformed(`attribute ${EXPIRY} is not marked critical`),
    },
    {
      name: 'an expiry before the signing time is inconclusive',
      signed: { crit: [SCHEME, EXPIRY], [EXPIRY]: { time: '2025-12-31T00:00:00Z' } },
      expected: malformed('it expires before it was signed'),
    },
    {
      name: 'a signature that expired is rejected',
      signed: { crit: [SCHEME, EXPIRY], [EXPIRY]: { time: '2026-05-31T23:59:59Z' } },
      expected: 'rejected: it expired 2026-05-31T23:59:59.000Z',
    },
    {
      name: 'a signature is valid in the last instant before it expires',
      signed: { crit: [SCHEME, EXPIRY], [EXPIRY]: { time: '2026-06-01T00:00:00Z' } },
      expected: 'verified',
    },
    {
      name: 'a signing authority that only the other store trusts is rejected',
      signed: authority,
      expected: 'rejected: no certificate of the chain is in the signingAuthority store',
    },
    {
      name: 'an unknown attribute that is not critical is left alone',
      signed: { 'com.example.note': 'x' },
      expected: 'verified',
    },
  ])('$name', async ({ signed, expected }) => {
    expect(verdict(await verify({ format, ...(signed && { signed }) }))).toBe(expected)
  })

  test.each([
    {
      name: 'in its time verifies, long after',
      time: '2026-01-01T00:00:00Z',
      expected: 'verified',
    },
    {
      name: 'before a certificate was valid is rejected',
      time: '2024-12-31T23:59:59Z',
      expected: 'rejected: a certificate was not valid at the authentic signing time',
    },
    {
      name: 'in the first instant of the certificates verifies',
      time: '2025-01-01T00:00:00Z',
      expected: 'verified',
    },
    {
      name: 'in the last instant of the certificates verifies',
      time: '2027-01-01T00:00:00Z',
      expected: 'verified',
    },
  ])('a signing authority’s signature made $name', async ({ time, expected }) => {
    const signed = { ...authority, [AUTHENTIC]: { time } }
    const rules = { ca: [], authority: [root] }
    expect(verdict(await verify({ format, signed }, rules, AFTER))).toBe(expected)
  })

  test.each<{ name: string; payload: unknown; expected: string }>([
    {
      name: 'another digest',
      payload: { targetArtifact: { ...ARTIFACT, digest: `sha256:${'00'.repeat(32)}` } },
      expected: `rejected: it signs a different artifact: digest "sha256:${'00'.repeat(32)}", expected ${ARTIFACT.digest}`,
    },
    {
      name: 'another size',
      payload: { targetArtifact: { ...ARTIFACT, size: 1 } },
      expected: 'rejected: it signs a different artifact: size 1, expected 1234',
    },
    {
      name: 'a size as text',
      payload: { targetArtifact: { ...ARTIFACT, size: '1234' } },
      expected: 'rejected: it signs a different artifact: size "1234", expected 1234',
    },
    {
      name: 'another media type',
      payload: { targetArtifact: { ...ARTIFACT, mediaType: 'text/plain' } },
      expected: `rejected: it signs a different artifact: mediaType "text/plain", expected ${ARTIFACT.mediaType}`,
    },
    { name: 'nothing', payload: {}, expected: malformed('the payload has no target artifact') },
    { name: 'a list', payload: [], expected: malformed('the payload is not a JSON object') },
    {
      name: 'its annotations too',
      payload: { targetArtifact: { ...ARTIFACT, annotations: { a: 'b' } } },
      expected: 'verified',
    },
  ])('a payload about $name', async ({ payload, expected }) => {
    expect(verdict(await verify({ format, payload }))).toBe(expected)
  })

  test('a digest named twice in the payload is inconclusive', async () => {
    const payload = `{"targetArtifact":{"digest":"${ARTIFACT.digest}","digest":"x"}}`
    expect(verdict(await verify({ format, payload }))).toMatch(/^inconclusive: SIGNATURE_MALFORMED/)
  })

  test('an unprotected header that belongs to the signed ones is inconclusive', async () => {
    for (const header of [{ alg: 'ES256' }, { [TIME]: { time: '2026-01-01T00:00:00Z' } }]) {
      expect(verdict(await verify({ format, header }))).toBe(
        malformed(`${format} has an unprotected header that must be protected`),
      )
    }
  })

  test('a missing, broken or too long chain is inconclusive', async () => {
    for (const x5c of [
      undefined,
      [],
      CHAIN.slice(0, 1).map(({ der }) => der.slice(1)),
      Array(11).fill(leaf.der),
    ]) {
      expect(verdict(await verify({ format, header: { x5c } }))).toMatch(
        /^inconclusive: SIGNATURE_MALFORMED/,
      )
    }
  })

  test('an envelope with a changed bit is never verified', async () => {
    const { envelope, mediaType } = mintEnvelope({ format, chain: CHAIN })
    const policy = policyOf()
    for (let at = 0; at < envelope.length; at += 11) {
      const touched = envelope.slice()
      touched[at]! ^= 1 << (at % 8)
      const found = await verifyNotary(
        { envelope: touched, mediaType, artifact: ARTIFACT },
        policy,
        NOW,
      )
      expect([at, found.status]).not.toEqual([at, 'verified'])
    }
  })
})

describe('envelopes', () => {
  const notary = (envelope: string | Uint8Array, mediaType: string) =>
    verifyNotary(
      {
        envelope: new Uint8Array(
          typeof envelope === 'string' ? new TextEncoder().encode(envelope) : envelope,
        ),
        mediaType,
        artifact: ARTIFACT,
      },
      policyOf(),
      NOW,
    )
  const JWS = 'application/jose+json'
  const COSE = 'application/cose'
  const good = mintEnvelope({ format: 'JWS', chain: CHAIN }).envelope
  const json = JSON.parse(new TextDecoder().decode(good))
  const cose = mintEnvelope({ format: 'COSE', chain: CHAIN }).envelope

  test.each<{ name: string; envelope: string | Uint8Array; mediaType: string; message: string }>([
    {
      name: 'of an unknown type',
      envelope: good,
      mediaType: 'text/plain',
      message: 'the envelope is "text/plain", expected application/jose+json or application/cose',
    },
    {
      name: 'of the other type',
      envelope: cose,
      mediaType: JWS,
      message: 'JWS: JSON is not valid UTF-8',
    },
    {
      name: 'that is too long',
      envelope: new Uint8Array(1024 * 1024 + 1),
      mediaType: JWS,
      message: 'the envelope has more than 1048576 bytes',
    },
    {
      name: 'with several signatures',
      envelope: JSON.stringify({ ...json, signatures: [] }),
      mediaType: JWS,
      message: 'JWS has a member that is not of the flattened form',
    },
    {
      name: 'without a signature',
      envelope: JSON.stringify({ ...json, signature: undefined }),
      mediaType: JWS,
      message: 'JWS has no signature',
    },
    {
      name: 'without a header',
      envelope: JSON.stringify({ ...json, header: undefined }),
      mediaType: JWS,
      message: 'JWS has no header',
    },
    {
      name: 'with padded base64url',
      envelope: JSON.stringify({ ...json, signature: `${json.signature}==` }),
      mediaType: JWS,
      message: 'JWS signature is not strict base64url',
    },
    {
      name: 'with bytes after it',
      envelope: Uint8Array.of(...cose, 0),
      mediaType: COSE,
      message: 'CBOR is followed by other bytes',
    },
    {
      name: 'without a tag',
      envelope: cose.slice(1),
      mediaType: COSE,
      message: 'COSE is not a tagged COSE_Sign1',
    },
    {
      name: 'with another tag',
      envelope: Uint8Array.of(0xd1, ...cose.slice(1)),
      mediaType: COSE,
      message: 'COSE is not a tagged COSE_Sign1',
    },
    {
      name: 'with a detached payload',
      envelope: Uint8Array.of(0xd2, 0x84, 0x40, 0xa0, 0xf6, 0x40),
      mediaType: COSE,
      message: 'COSE_Sign1 is not three byte strings and a header',
    },
    {
      name: 'with an empty header',
      envelope: Uint8Array.of(0xd2, 0x84, 0x41, 0xa0, 0xa0, 0x40, 0x40),
      mediaType: COSE,
      message: 'COSE algorithm is missing, or is neither a name nor a number',
    },
  ])('$name is inconclusive', async ({ envelope, mediaType, message }) => {
    expect(verdict(await notary(envelope, mediaType))).toBe(
      `inconclusive: SIGNATURE_MALFORMED: ${message}`,
    )
  })
})
