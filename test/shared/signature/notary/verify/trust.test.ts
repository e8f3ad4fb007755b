import { describe, expect, test } from 'vitest'
import type { EnvelopeOptions } from '#test/fakes/notary.ts'
import { mint, mintRoot, NOTARY_NAME } from '#test/fakes/pki.ts'
import { intermediate, leaf, type Rules, root, verdict, verify } from './setup.ts'

describe('a signature', () => {
  const stranger = mintRoot({ keyName: 'stranger' })
  test.each<{ name: string; rules: Rules; expected: string }>([
    { name: 'is verified if its root is trusted', rules: { ca: [root] }, expected: 'verified' },
    {
      name: 'is verified if its intermediate is trusted',
      rules: { ca: [intermediate] },
      expected: 'verified',
    },
    {
      name: 'is verified if its leaf is trusted',
      rules: { ca: [stranger, leaf] },
      expected: 'verified',
    },
    {
      name: 'is rejected if another root of the same name is trusted',
      rules: { ca: [stranger] },
      expected: 'rejected: no certificate of the chain is in the ca store',
    },
    {
      name: 'is rejected if no certificate is trusted',
      rules: { ca: [] },
      expected: 'rejected: no certificate of the chain is in the ca store',
    },
    {
      name: 'is rejected if its root is trusted only for the other signing scheme',
      rules: { ca: [], authority: [root] },
      expected: 'rejected: no certificate of the chain is in the ca store',
    },
    {
      name: 'is verified if its signer is a trusted identity',
      rules: { identities: ['x509.subject: C=US, ST=WA, O=Example'] },
      expected: 'verified',
    },
    {
      name: 'is rejected if the trusted identity has another common name',
      rules: { identities: ['x509.subject: C=US, ST=WA, O=Example, CN=other'] },
      expected: 'rejected: C=US, ST=WA, O=Example, CN=signer is not a trusted identity',
    },
    {
      name: 'is verified if its signer is one of two trusted identities',
      rules: {
        identities: [
          'x509.subject: C=US, ST=WA, O=Other',
          'x509.subject: CN=signer, O=Example, ST=WA, C=US',
        ],
      },
      expected: 'verified',
    },
  ])('$name', async ({ rules, expected }) => {
    expect(verdict(await verify({}, rules))).toBe(expected)
  })

  test("is rejected if the signer's subject has an attribute twice", async () => {
    const chain = [
      mint({ issuer: intermediate, subject: [...NOTARY_NAME('signer'), ['2.5.4.10', 'Evil']] }),
      intermediate,
      root,
    ]
    const identities = ['x509.subject: C=US, ST=WA, O=Example']
    expect(verdict(await verify({ chain }, { identities }))).toMatch(/is not a trusted identity$/)
  })
})

test("with an untrusted chain is rejected before the chain's signatures are checked", async () => {
  const found = await verify({ touchSignature: true }, { ca: [] })
  const detail = 'no certificate of the chain is in the ca store'
  expect(found).toEqual({
    status: 'rejected',
    reason: detail,
    outcomes: [{ check: 'authenticity', action: 'enforce', passed: false, detail }],
  })
})

// biome-ignore format: one row per line
test.each<[string, Partial<EnvelopeOptions>, RegExp]>([
  ["an algorithm that is not its key's", { signed: { alg: 'ES384' } }, /^rejected: the algorithm is/],
  ['an expiry that is not critical', { signed: { 'io.cncf.notary.expiry': { time: '2027-01-01T00:00:00Z' } } }, /^inconclusive: .*not marked critical/],
  ['an unprotected algorithm in JWS', { header: { alg: 'ES256' } }, /^inconclusive: .*must be protected/],
  ['an unprotected algorithm in COSE', { header: { alg: 'ES256' }, format: 'COSE' }, /^inconclusive: .*must be protected/],
])('an envelope with %s is not verified', async (_, options, expected) => {
  expect(verdict(await verify(options))).toMatch(expected)
})
