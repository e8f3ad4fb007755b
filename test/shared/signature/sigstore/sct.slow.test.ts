import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { judge, log, logOf, P384, type Setup, sct, second, stranger } from './sct-setup.ts'
import { AT } from './setup.ts'

describe('a certificate is verified with these certificate timestamps', () => {
  test.each<{ name: string } & Setup>([
    {
      name: 'one whose timestamp has extensions',
      scts: [sct({ extensions: Uint8Array.of(1, 2, 3) })],
    },
    {
      name: 'one with an RSA key',
      scts: [sct({ log: second, algorithm: [4, 1] })],
      logs: [logOf(second)],
    },
    {
      name: 'one with a P-384 key, which signs SHA-256 as well',
      scts: [sct({ log: P384 })],
      logs: [logOf(P384)],
    },
    {
      name: 'two of two',
      scts: [sct(), sct({ log: second, algorithm: [4, 1] })],
      logs: [logOf(log), logOf(second)],
      wanted: 2,
    },
    { name: 'one beside an unknown one', scts: [sct({ log: stranger }), sct()] },
    { name: 'one beside one of an unknown version', scts: [sct({ version: 1 }), sct()] },
    { name: 'one beside a forged one', scts: [sct({ issuer: stranger }), sct()] },
    {
      name: 'one in the first millisecond of the log',
      scts: [sct()],
      logs: [logOf(log, { start: new Date(AT).toISOString() })],
    },
    {
      name: 'one in the last millisecond of the log',
      scts: [sct()],
      logs: [logOf(log, { start: '2025-01-01T00:00:00Z', end: new Date(AT).toISOString() })],
    },
    { name: 'none, if none is required', logs: [], wanted: 0 },
    {
      name: 'a malformed list, if none is required',
      sctValue: der.octets(Uint8Array.of(9)),
      wanted: 0,
    },
  ])('$name', async (setup) => {
    expect(await judge(setup)).toMatchObject({ status: 'verified' })
  })
})
