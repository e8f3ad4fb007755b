import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { computeDigest, exportSpki } from '#cli/emulators/sigstore/keys.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import { scale } from '#test/runner/random.ts'
import {
  few,
  INVALID,
  judge,
  log,
  logOf,
  P384,
  type Setup,
  sct,
  second,
  stranger,
  UNTIMELY,
} from './sct-setup.ts'
import { AT, inUnknownLog, notSupported, refused } from './setup.ts'

describe('a certificate is verified with these certificate timestamps', () => {
  test.each<{ name: string } & Setup>([{ name: 'one', scts: [sct()] }])('$name', async (setup) => {
    expect(await judge(setup)).toMatchObject({ status: 'verified' })
  })
})

test('a certificate with only the timestamp of an unknown log is inconclusive', async () => {
  expect(await judge({ scts: [sct({ log: stranger })] })).toMatchObject(inUnknownLog('certificate'))
})

describe('a certificate is rejected with these certificate timestamps', () => {
  test.each<{ name: string; verdict: Json } & Setup>([
    { name: 'none', verdict: few(0, 1) },
    {
      name: 'two of one log, if two logs are required',
      scts: [sct(), sct({ time: AT - 1 })],
      logs: [logOf(log), logOf(second)],
      wanted: 2,
      verdict: few(1, 2),
    },
    {
      name: 'one that was signed for another issuer',
      scts: [sct({ issuer: stranger })],
      verdict: few(0, 1, INVALID),
    },
    {
      name: 'one with the id of the log and the signature of another key',
      scts: [sct({ log: stranger, logId: computeDigest(exportSpki(log)) })],
      verdict: few(0, 1, INVALID),
    },
    {
      name: 'one that signed another hash',
      scts: [sct({ log: P384, hash: 'sha384' })],
      logs: [logOf(P384)],
      verdict: few(0, 1, INVALID),
    },
    {
      name: 'one a millisecond before its log begins',
      scts: [sct()],
      logs: [logOf(log, { start: new Date(AT + 1).toISOString() })],
      verdict: few(0, 1, UNTIMELY),
    },
    {
      name: 'one a millisecond after its log ended',
      scts: [sct()],
      logs: [logOf(log, { start: '2025-01-01T00:00:00Z', end: new Date(AT - 1).toISOString() })],
      verdict: few(0, 1, UNTIMELY),
    },
    {
      name: 'one with bytes behind its signature',
      scts: [sct({ tail: Uint8Array.of(0) })],
      verdict: refused('a certificate timestamp has trailing bytes'),
    },
    {
      name: 'a list that ends early',
      sctValue: der.octets(Uint8Array.of(0, 9, 0, 7, 0)),
      verdict: refused('a certificate timestamp is cut off'),
    },
    {
      name: 'a list with bytes behind it',
      sctValue: der.octets(Uint8Array.of(0, 0, 0)),
      verdict: refused('a certificate timestamp has trailing bytes'),
    },
    {
      name: 'no list at all',
      sctValue: der.octets(new Uint8Array()),
      verdict: refused('a certificate timestamp is cut off'),
    },
    {
      name: 'more than the limit',
      scts: Array.from({ length: 33 }, () => sct({ version: 1 })),
      verdict: refused('too many certificate timestamps'),
    },
  ])('$name', async ({ verdict, ...setup }) => {
    expect(await judge(setup)).toEqual(verdict)
  })
})

test.each([
  { name: 'algorithm', scts: [sct({ algorithm: [8, 7] })] },
  { name: 'version', scts: [sct({ version: 1 })] },
])('a certificate timestamp of an unknown $name is not supported', async ({ scts }) => {
  expect(await judge({ scts })).toMatchObject(notSupported('a signed certificate timestamp is not'))
})

test('a list of arbitrary bytes', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), async (bytes) => {
      const { status } = await judge({ sctValue: der.octets(bytes) })
      return status === 'rejected'
    }),
    { numRuns: scale(40, 10) },
  )
})
