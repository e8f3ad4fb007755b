import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { extension } from '#test/fakes/pki.ts'
import { type CrlOptions, CURRENT, mintCrl } from '#test/fakes/revocation.ts'
import { issuer, leaf, list, NOW, said, stranger, UNTIL } from './setup.ts'

describe('a delta CRL', () => {
  const at = 'http://crl.example.com/delta.crl'
  const freshest = (url = at) =>
    extension(
      '2.5.29.46',
      der.sequence(
        der.sequence(
          der.context(0, der.context(0, der.contextPrimitive(6, new TextEncoder().encode(url)))),
        ),
      ),
    )
  const from = (number: number) => extension('2.5.29.27', der.integer(Uint8Array.of(number)), true)
  const scope = extension(
    '2.5.29.28',
    der.sequence(der.contextPrimitive(1, Uint8Array.of(0xff))),
    true,
  )
  /** The base has number 5, the delta 7. */
  const base = (options: Partial<CrlOptions> = {}) => ({
    number: 5,
    ...options,
    extensions: [freshest(), ...(options.extensions ?? [])],
  })
  const delta = (options: Partial<CrlOptions> = {}) =>
    mintCrl({ issuer, number: 7, extensions: [from(5)], ...options })
  const held = { revoked: [{ certificate: leaf, reason: 6 }] }
  const gone = { revoked: [{ certificate: leaf, reason: 1 }] }
  const removed = { revoked: [{ certificate: leaf, reason: 8 }] }
  const soon: [Date, Date] = [CURRENT[0], new Date(NOW + 1000)]

  test.each<{
    name: string
    options?: Partial<CrlOptions>
    delta?: Uint8Array
    said: string
    until?: number
  }>([
    { name: 'that is empty leaves the status good', delta: delta(), said: 'good' },
    {
      name: 'that expires sooner shortens the status',
      delta: delta({ update: soon }),
      said: 'good',
      until: NOW + 1000,
    },
    { name: 'revokes', delta: delta(gone), said: 'keyCompromise' },
    { name: 'holds', delta: delta(held), said: 'certificateHold' },
    { name: 'leaves a hold as it is', options: held, delta: delta(), said: 'certificateHold' },
    { name: 'lifts a hold', options: held, delta: delta(removed), said: 'good' },
    {
      name: 'turns a hold into a compromise',
      options: held,
      delta: delta(gone),
      said: 'keyCompromise',
    },
    {
      name: 'is not needed for a certificate that is already revoked',
      options: gone,
      said: 'keyCompromise',
    },
    { name: 'that is gone makes a good status unknown', said: 'it is gone' },
    { name: 'that is gone leaves a hold as it is', options: held, said: 'certificateHold' },
    {
      name: 'that has expired makes the status unknown',
      delta: delta({ update: [CURRENT[0], new Date(NOW - 1000)] }),
      said: 'the CRL has expired',
    },
    {
      name: 'that has expired still revokes',
      delta: delta({ ...gone, update: [CURRENT[0], new Date(NOW - 1000)] }),
      said: 'keyCompromise',
    },
    {
      name: 'by another signer makes the status unknown',
      delta: delta({ signer: stranger }),
      said: 'the delta CRL is not signed by the issuer',
    },
    {
      name: 'based on a later CRL makes the status unknown',
      delta: delta({ extensions: [from(6)] }),
      said: 'the delta CRL does not match the base CRL',
    },
    {
      name: 'based on an earlier CRL counts',
      delta: delta({ ...gone, extensions: [from(3)] }),
      said: 'keyCompromise',
    },
    {
      name: 'that is older than the list adds nothing',
      delta: delta({ ...gone, number: 4, extensions: [from(3)] }),
      said: 'good',
    },
    {
      name: 'of another scope makes the status unknown',
      delta: delta({ extensions: [from(5), scope] }),
      said: 'the delta CRL does not match the base CRL',
    },
    {
      name: 'of the same scope counts',
      options: { extensions: [scope] },
      delta: delta({ ...gone, extensions: [from(5), scope] }),
      said: 'keyCompromise',
    },
    {
      name: 'that is really a complete CRL makes the status unknown',
      delta: mintCrl({ issuer, number: 7 }),
      said: 'the delta CRL has no delta CRL indicator',
    },
    {
      name: 'that cannot be read makes the status unknown',
      delta: Uint8Array.of(1),
      said: 'CRL is not strict DER',
    },
    {
      name: 'without a number makes the status unknown',
      delta: delta({ number: null }),
      said: 'the delta CRL does not match the base CRL',
    },
    {
      name: 'for a CRL without a number makes the status unknown',
      options: { number: null },
      delta: delta(),
      said: 'the delta CRL does not match the base CRL',
    },
  ])('$name', async ({ options, delta: there, said: expected, until = UNTIL }) => {
    const found = await list(base(options), there ? { delta: () => there } : {})
    const reason = found.status === 'revoked' ? found.reason : said(found)
    expect(reason).toBe(expected)
    // A status that comes from the delta CRL alone expires with it.
    if (found.status === 'good') expect(found.until).toBe(until)
  })

  test('is asked for where the list says it is', async () => {
    const asked: string[][] = []
    const ask = (urls: readonly string[]) => {
      asked.push([...urls])
      return delta()
    }
    await list(base(), { delta: ask })
    expect(asked).toEqual([[at]])
  })
})
