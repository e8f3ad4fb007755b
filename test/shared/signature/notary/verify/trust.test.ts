import { describe, expect, test } from 'vitest'
import { mint, mintRoot, NOTARY_NAME } from '#test/fakes/pki.ts'
import { intermediate, leaf, type Rules, root, verdict, verify } from './setup.ts'

describe('trust', () => {
  const stranger = mintRoot({ keyName: 'stranger' })
  test.each<{ name: string; rules: Rules; expected: string }>([
    { name: 'in the root verifies', rules: { ca: [root] }, expected: 'verified' },
    { name: 'in the middle verifies', rules: { ca: [intermediate] }, expected: 'verified' },
    { name: 'in the leaf verifies', rules: { ca: [stranger, leaf] }, expected: 'verified' },
    {
      name: 'in a root of the same name is refused',
      rules: { ca: [stranger] },
      expected: 'rejected: no certificate of the chain is in the ca store',
    },
    {
      name: 'in nobody is refused',
      rules: { ca: [] },
      expected: 'rejected: no certificate of the chain is in the ca store',
    },
    {
      name: 'in the other scheme is refused',
      rules: { ca: [], authority: [root] },
      expected: 'rejected: no certificate of the chain is in the ca store',
    },
    {
      name: 'in the signer’s name verifies',
      rules: { identities: ['x509.subject: C=US, ST=WA, O=Example'] },
      expected: 'verified',
    },
    {
      name: 'in another common name is refused',
      rules: { identities: ['x509.subject: C=US, ST=WA, O=Example, CN=other'] },
      expected: 'rejected: C=US, ST=WA, O=Example, CN=signer is not a trusted identity',
    },
    {
      name: 'in one of two names verifies',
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

  test('a name that the subject has twice matches nobody', async () => {
    const chain = [
      mint({ issuer: intermediate, subject: [...NOTARY_NAME('signer'), ['2.5.4.10', 'Evil']] }),
      intermediate,
      root,
    ]
    const identities = ['x509.subject: C=US, ST=WA, O=Example']
    expect(verdict(await verify({ chain }, { identities }))).toMatch(/is not a trusted identity$/)
  })
})

test('a chain that nobody trusts is refused before its signatures are checked', async () => {
  const found = await verify({ touchSignature: true }, { ca: [] })
  const detail = 'no certificate of the chain is in the ca store'
  expect(found).toEqual({
    status: 'rejected',
    reason: detail,
    outcomes: [{ check: 'authenticity', action: 'enforce', passed: false, detail }],
  })
})
