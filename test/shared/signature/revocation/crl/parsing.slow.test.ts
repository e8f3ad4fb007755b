import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { concat } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_CRL_BYTES } from '#shared/limits/signature.ts'
import { readCrl } from '#shared/signature/revocation/crl.ts'
import { extension } from '#test/fakes/pki.ts'
import { CURRENT, crlEntry, mintCrl } from '#test/fakes/revocation.ts'
import { scale } from '#test/runner/random.ts'
import { ask, issuer, leaf, list, NOW, other, read, said, UNTIL } from './setup.ts'

describe('a malformed CRL', () => {
  const good = mintCrl({ issuer, revoked: [{ certificate: other, reason: 1 }] })
  const entry = crlEntry({ certificate: other, reason: 1 })
  const strange = extension('1.2.3.4', Uint8Array.of(5, 0), true)
  const nested = Array.from({ length: 5000 }).reduce<Uint8Array>(
    (inner) => der.sequence(inner),
    new Uint8Array(),
  )
  const time = der.time(CURRENT[0])
  const number = der.integer(Uint8Array.of(7))
  test.each<{ name: string; bytes: Uint8Array }>([
    { name: 'nothing', bytes: new Uint8Array() },
    { name: 'a page', bytes: new TextEncoder().encode('<html>') },
    { name: 'PEM', bytes: new TextEncoder().encode('-----BEGIN X509 CRL-----') },
    { name: 'the first half', bytes: good.subarray(0, good.length / 2) },
    { name: 'one byte more', bytes: Uint8Array.of(...good, 0) },
    { name: 'nothing but nesting', bytes: nested },
    { name: 'a list without an end', bytes: mintCrl({ issuer, update: [CURRENT[0]] }) },
    {
      name: 'an end before its beginning',
      bytes: mintCrl({ issuer, update: [CURRENT[1], CURRENT[0]] }),
    },
    {
      name: 'another version',
      bytes: mintCrl({ issuer, change: ([, ...m]) => [der.integer(Uint8Array.of(2)), ...m] }),
    },
    {
      name: 'version 1 with extensions',
      bytes: mintCrl({ issuer, change: ([, ...members]) => members }),
    },
    {
      name: 'two algorithms',
      bytes: mintCrl({
        issuer,
        change: ([version, , ...members]) => [
          version!,
          der.sequence(der.oid('1.2.840.10045.4.3.3')),
          ...members,
        ],
      }),
    },
    {
      name: 'an entry of another certificate with an unknown critical extension',
      bytes: mintCrl({ issuer, revoked: [{ certificate: other, extra: [strange] }] }),
    },
    {
      name: 'an entry of another issuer',
      bytes: mintCrl({
        issuer,
        revoked: [{ certificate: other, extra: [extension('2.5.29.29', der.sequence(), true)] }],
      }),
    },
    {
      name: 'an entry that only a delta CRL has',
      bytes: mintCrl({ issuer, revoked: [{ certificate: leaf, reason: 8 }] }),
    },
    ...[
      { name: 'an entry that is not a sequence', entries: der.sequence(der.boolean(true)) },
      { name: 'an entry without a number', entries: der.sequence(der.sequence(time)) },
      { name: 'an entry without a time', entries: der.sequence(der.sequence(number)) },
      {
        name: 'an entry whose number reaches beyond it',
        entries: der.sequence(Uint8Array.of(0x30, 3, 2, 9, 1), time),
      },
      {
        name: 'an entry with a member more',
        entries: der.sequence(der.sequence(number, time, der.sequence(), der.boolean(true))),
      },
      {
        name: 'an entry cut off',
        entries: der.sequence(entry, entry.subarray(0, entry.length - 3)),
      },
    ].map(({ name, entries }) => ({ name, bytes: mintCrl({ issuer, entries }) })),
  ])('$name', async ({ bytes }) => {
    await expect(ask(bytes)).rejects.toThrow(
      expect.objectContaining({ code: 'SIGNATURE_MALFORMED' }),
    )
  })

  test('a changed bit never gives another definite status', async () => {
    const revoked = mintCrl({ issuer, revoked: [{ certificate: leaf, reason: 1 }] })
    const original = await ask(revoked)
    for (let bit = 0; bit < 8 * revoked.length; bit++) {
      const touched = revoked.slice()
      touched[bit >> 3]! ^= 1 << (bit & 7)
      const found = await ask(touched).catch((error: unknown) => {
        expect(error).toBeInstanceOf(AdmissionError)
        return undefined
      })
      if (found !== undefined && found.status !== 'unknown') expect(found).toEqual(original)
    }
  })

  test('any bytes are refused with a code', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), async (bytes) => {
        const error = await ask(bytes).catch((thrown: unknown) => thrown)
        expect(error).toBeInstanceOf(AdmissionError)
      }),
    )
  })

  test('signed entries of arbitrary bytes throw an AdmissionError, or leave the status good', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), async (bytes) => {
        const found = await list({ entries: der.sequence(bytes) }).catch(
          (thrown: unknown) => thrown,
        )
        if (!(found instanceof AdmissionError))
          expect(found).toEqual({ status: 'good', until: UNTIL })
      }),
      { numRuns: scale(200) },
    )
  })
})

describe('a CRL of the maximum size', () => {
  const entries = (last: Uint8Array[]) => {
    const entry = crlEntry({ certificate: other, reason: 1 })
    const count = Math.floor((MAX_CRL_BYTES - 1000) / entry.length)
    const all = new Uint8Array(count * entry.length)
    for (let i = 0; i < count; i++) all.set(entry, i * entry.length)
    return { count, entries: der.sequence(concat(all, ...last)) }
  }

  test('is searched without being copied', async () => {
    const { count, entries: long } = entries([crlEntry({ certificate: leaf, reason: 1 })])
    expect(count).toBeGreaterThan(80_000)
    const bytes = mintCrl({ issuer, entries: long })
    const [certificate, signer] = [read(leaf), read(issuer)]
    const before = process.memoryUsage().arrayBuffers
    const fetchDelta = () => Promise.reject(new TypeError('asked for a delta CRL'))
    const found = await readCrl(bytes, { certificate, issuer: signer, now: NOW, fetchDelta })
    // Nothing of it is copied.
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2 * MAX_CRL_BYTES)
    expect(said(found)).toBe('revoked')
  })

  test('gives no status if its signature is invalid', async () => {
    const { entries: long } = entries([])
    const bytes = mintCrl({ issuer, entries: long, touchSignature: true })
    expect(said(await ask(bytes))).toBe('the CRL is not signed by the issuer')
  })
})
