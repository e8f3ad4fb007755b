import { describe, expect, test } from 'vitest'
import type { EnvelopeOptions } from '#test/fakes/notary.ts'
import { VALID } from '#test/fakes/pki.ts'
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
      name: 'without a timestamp authority, a signature is rejected after its certificates expire',
      now: AFTER,
      expected: notNow,
    },
    {
      name: 'without a timestamp authority, a signature is rejected before its certificates are valid',
      now: Date.parse('2024-12-31T23:59:59.999Z'),
      expected: notNow,
    },
    {
      name: 'without a timestamp authority, a signature is verified in the last instant of its certificates',
      now: VALID[1].getTime(),
      expected: 'verified',
    },
    {
      name: 'without a timestamp authority, an expired certificate is rejected despite a timestamp',
      token: stamped(),
      now: AFTER,
      expected: notNow,
    },
    {
      name: 'with a timestamp authority, a signature without a timestamp is rejected',
      rules: withTsa,
      expected: 'rejected: there is no timestamp',
    },
    {
      name: 'a signature with a timestamp is verified',
      token: stamped(),
      rules: withTsa,
      expected: 'verified',
    },
    {
      name: 'a signature with a timestamp is verified after its certificates expire',
      token: stamped(),
      rules: withTsa,
      now: AFTER,
      expected: 'verified',
    },
    {
      name: 'a timestamp of an untrusted authority is rejected',
      token: stamped(),
      rules: { tsa: [] },
      expected: 'rejected: the timestamp: its authority does not chain to a trusted certificate',
    },
    {
      name: 'a timestamp of other content is rejected',
      token: () => mintToken({ message: new Uint8Array(3), chain: tsa.chain }),
      rules: withTsa,
      expected: 'rejected: the timestamp: its imprint does not match the signature',
    },
    {
      name: 'a malformed timestamp is inconclusive',
      token: () => Uint8Array.of(0x30, 0x01),
      rules: withTsa,
      expected: 'inconclusive: SIGNATURE_MALFORMED: CMS is not strict DER',
    },
    {
      name: 'under afterCertExpiry, a valid certificate needs no timestamp',
      rules: { ...withTsa, verifyTimestamp: 'afterCertExpiry' },
      expected: 'verified',
    },
    {
      name: 'under afterCertExpiry, an expired certificate without a timestamp is rejected',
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
    { name: 'in the last instant', genTime: '20490101000000Z', expected: 'verified' },
    {
      name: 'a fraction after the last instant',
      genTime: '20490101000000.0001Z',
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
      genTime: '20481231235959Z',
      seconds: 2,
      expected: outside,
    },
    {
      name: 'its accuracy before the last instant',
      genTime: '20481231235959Z',
      seconds: 1,
      expected: 'verified',
    },
  ])(
    'a timestamp $name of the signer’s certificates: $expected',
    async ({ genTime, seconds, expected }) => {
      const wide = [new Date('2020-01-01'), new Date('2049-12-31')] as const
      const authority = mintTsa({ validity: wide }, { validity: wide })
      const accuracy = seconds === undefined ? {} : { accuracy: [Uint8Array.of(2, 1, seconds)] }
      const token = (message: Uint8Array) =>
        mintToken({ message, chain: authority.chain, genTime, ...accuracy })
      expect(verdict(await verify({ token }, { tsa: [authority.root] }))).toBe(expected)
    },
  )
})
