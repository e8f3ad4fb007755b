import { describe, expect, test } from 'vitest'
import type { EnvelopeOptions } from '#test/fakes/notary.ts'
import { mintToken, mintTsa } from '#test/fakes/tsa.ts'
import { AFTER, type Rules, stamped, tsa, verdict, verify } from './setup.ts'

describe('time', () => {
  const withTsa = { tsa: [tsa.root] }
  const notNow =
    'rejected: a certificate is not valid now, and the signature has no trusted timestamp'
  test.each<{
    name: string
    token?: EnvelopeOptions['token']
    rules?: Rules
    now?: number
    expected: string
  }>([
    {
      name: 'without a timestamp authority, after the certificates is refused',
      now: AFTER,
      expected: notNow,
    },
    {
      name: 'without a timestamp authority, before the certificates is refused',
      now: Date.parse('2024-12-31T23:59:59.999Z'),
      expected: notNow,
    },
    {
      name: 'without a timestamp authority, in the last instant verifies',
      now: Date.parse('2027-01-01T00:00:00Z'),
      expected: 'verified',
    },
    {
      name: 'without a timestamp authority, a timestamp does not help',
      token: stamped(),
      now: AFTER,
      expected: notNow,
    },
    {
      name: 'with a timestamp authority and no timestamp is refused',
      rules: withTsa,
      expected: 'rejected: there is no timestamp',
    },
    { name: 'with a timestamp verifies', token: stamped(), rules: withTsa, expected: 'verified' },
    {
      name: 'with a timestamp verifies after the certificates',
      token: stamped(),
      rules: withTsa,
      now: AFTER,
      expected: 'verified',
    },
    {
      name: 'with a timestamp nobody trusts is refused',
      token: stamped(),
      rules: { tsa: [] },
      expected: 'rejected: the timestamp: its authority does not chain to a trusted certificate',
    },
    {
      name: 'with a timestamp of the payload is refused',
      token: () => mintToken({ message: new Uint8Array(3), chain: tsa.chain }),
      rules: withTsa,
      expected: 'rejected: the timestamp: its imprint does not match the signature',
    },
    {
      name: 'with a broken timestamp cannot be told',
      token: () => Uint8Array.of(0x30, 0x01),
      rules: withTsa,
      expected: 'inconclusive: SIGNATURE_MALFORMED: CMS is not strict DER',
    },
    {
      name: 'on demand, valid now, needs no timestamp',
      rules: { ...withTsa, verifyTimestamp: 'afterCertExpiry' },
      expected: 'verified',
    },
    {
      name: 'on demand, not valid now, needs one',
      rules: { ...withTsa, verifyTimestamp: 'afterCertExpiry' },
      now: AFTER,
      expected: 'rejected: there is no timestamp',
    },
  ])('$name', async ({ token, rules, now, expected }) => {
    expect(verdict(await verify({ ...(token && { token }) }, rules, now))).toBe(expected)
  })

  const outside = 'rejected: a certificate was not valid at the time of the timestamp'
  test.each([
    { name: 'in the first instant', genTime: '20250101000000Z', expected: 'verified' },
    { name: 'in the last instant', genTime: '20270101000000Z', expected: 'verified' },
    {
      name: 'a fraction after the last instant',
      genTime: '20270101000000.0001Z',
      expected: outside,
    },
    { name: 'a second before the first instant', genTime: '20241231235959Z', expected: outside },
    {
      name: 'less than its accuracy after the first instant',
      genTime: '20250101000000Z',
      seconds: 1,
      expected: outside,
    },
    {
      name: 'less than its accuracy before the last instant',
      genTime: '20261231235959Z',
      seconds: 2,
      expected: outside,
    },
    {
      name: 'its accuracy before the last instant',
      genTime: '20261231235959Z',
      seconds: 1,
      expected: 'verified',
    },
  ])(
    'a timestamp $name of the signer’s certificates: $expected',
    async ({ genTime, seconds, expected }) => {
      const wide = [new Date('2020-01-01'), new Date('2040-01-01')] as const
      const authority = mintTsa({ validity: wide }, { validity: wide })
      const accuracy = seconds === undefined ? {} : { accuracy: [Uint8Array.of(2, 1, seconds)] }
      const token = (message: Uint8Array) =>
        mintToken({ message, chain: authority.chain, genTime, ...accuracy })
      expect(verdict(await verify({ token }, { tsa: [authority.root] }))).toBe(expected)
    },
  )
})
