import { describe, expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import type { CallContext } from '#shared/http/context.ts'
import { REJECTION_TTL_MS } from '#shared/limits/cache.ts'
import type { FetchPort } from '#shared/ports.ts'
import { MAX_REVOCATION_TTL_MS } from '#shared/signature/revocation/lookup.ts'
import { ANSWERED } from '#shared/timeout.ts'
import { mintRoot } from '#test/fakes/pki.ts'
import { CURRENT, mintOcsp } from '#test/fakes/revocation.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  CRL,
  certificate,
  crl,
  GOOD,
  leafAt,
  NOW,
  OCSP,
  ocsp,
  read,
  review,
  root,
  sourceOf,
  usages,
  world,
} from './setup.ts'

useHeldTimers()

describe('revocation lookups', () => {
  test('are made once for a certificate in a review, whatever the answer', async () => {
    for (const answer of [ocsp(), ocsp({}), 404]) {
      const outside = world({ 'ocsp.example.com': answer, 'crl.example.com': 404 })
      const sourceFor = sourceOf(outside.fetch)
      const context = review()
      const chain = [certificate, root].map(read)
      const all = Array.from({ length: 5 }, () => sourceFor(context).status(chain))
      expect(new Set((await Promise.all(all)).map(({ status }) => status)).size).toBe(1)
      expect(outside.asked).toHaveLength(answer === 404 ? 2 : 1)
    }
  })

  test('fetch a CRL once that two certificates name', async () => {
    const leaves = ['one', 'two', 'three'].map((name) => leafAt({ crl: [CRL] }, name))
    const outside = world({ 'crl.example.com': crl([{ certificate: leaves[1]! }]) })
    const source = sourceOf(outside.fetch)(review())
    const found = await Promise.all(leaves.map((leaf) => source.status([leaf, root].map(read))))
    expect(found.map(({ status }) => status)).toEqual(['good', 'revoked', 'good'])
    expect(outside.asked).toHaveLength(1)
  })

  const week = CURRENT[1].getTime() - NOW
  const soon: [Date, Date] = [CURRENT[0], new Date(NOW + 60_000)]
  test.each([
    { name: 'good, for five minutes at most', answer: ocsp(), lasts: 300_000 },
    {
      name: 'revoked, for five minutes at most',
      answer: ocsp({ reason: 1 }),
      lasts: MAX_REVOCATION_TTL_MS,
    },
    {
      name: 'good, until its next update',
      answer: mintOcsp({ certificate, issuer: root, update: soon }),
      lasts: 60_000,
    },
    { name: 'on hold, for a short time', answer: ocsp({ reason: 6 }), lasts: REJECTION_TTL_MS },
    { name: 'unknown, not at all', answer: ocsp('unknown'), lasts: 0 },
  ])('are cached for other reviews: $name', async ({ answer, lasts }) => {
    expect(lasts).toBeLessThan(week)
    const outside = world({ 'ocsp.example.com': answer, 'crl.example.com': 404 })
    const clock = { now: NOW }
    const sourceFor = sourceOf(outside.fetch, { now: () => clock.now })
    const askAnew = async () => {
      const before = outside.asked.length
      await sourceFor(review()).status([certificate, root].map(read))
      return outside.asked.length > before
    }
    expect(await askAnew()).toBe(true)
    clock.now = NOW + Math.max(0, lasts - 1)
    expect(await askAnew()).toBe(lasts === 0)
    clock.now = NOW + lasts
    expect(await askAnew()).toBe(true)
  })

  test('are not shared between issuers with the same name and different keys', async () => {
    const twin = mintRoot({ usages, keyName: 'twin' })
    const outside = world({ 'ocsp.example.com': ocsp(), 'crl.example.com': 404 })
    const sourceFor = sourceOf(outside.fetch)
    expect(await sourceFor(review()).status([certificate, root].map(read))).toEqual(GOOD)
    const found = await sourceFor(review()).status([certificate, twin].map(read))
    expect(found.status).toBe('unknown')
  })

  test('count against the connections, calls and bytes of the review', async () => {
    const leaves = Array.from({ length: 8 }, (_, i) =>
      leafAt({ ocsp: [`http://o${i}.example.com`] }, `leaf ${i}`),
    )
    const answers = Object.fromEntries(
      leaves.map((leaf, i) => [`o${i}.example.com`, ocsp('good', leaf)]),
    )
    const outside = world(answers)
    const told = { calls: 0, bytes: 0, limited: 0 }
    const context: CallContext = {
      ...review(),
      limit: (run) => {
        told.limited++
        return run()
      },
      onRequest: () => void told.calls++,
      onBytes: (count) => {
        told.bytes += count
      },
    }
    const source = sourceOf(outside.fetch)(context)
    await Promise.all(leaves.map((leaf) => source.status([leaf, root].map(read))))
    expect(told).toMatchObject({ calls: 8, limited: 8 })
    expect(told.bytes).toBe(Object.values(answers).reduce((sum, { length }) => sum + length, 0))
  })

  test('give an unknown status once the review has spent its bytes', async () => {
    const context = {
      ...review(),
      onBytes: () => {
        throw new AdmissionError('REGISTRY_BUDGET_SPENT', 'too much for one review')
      },
    }
    const source = sourceOf(world({ 'ocsp.example.com': ocsp() }).fetch)(context)
    const status = await source.status([leafAt({ ocsp: [OCSP] }), root].map(read))
    expect(status).toMatchObject({ status: 'unknown', isCutShort: true })
  })

  test.each([
    { blamed: 'itself', waitedMs: 999, isCutShort: true },
    { blamed: 'the responder', waitedMs: 1000, isCutShort: undefined },
    { blamed: 'its answer', waitedMs: 2000, isCutShort: true, reason: ANSWERED },
  ])(
    'give an unknown status if the review ends after $waitedMs ms, and attribute that to $blamed',
    async ({ waitedMs, isCutShort, reason }) => {
      const ending = new AbortController()
      let now = NOW
      const hanging: FetchPort = () => {
        now = NOW + waitedMs
        ending.abort(reason)
        return new Promise(() => {})
      }
      const source = sourceOf(hanging, { now: () => now })(review(ending.signal))
      const found = await source.status([certificate, root].map(read))
      expect(found).toEqual({ status: 'unknown', detail: expect.any(String), isCutShort })
    },
  )
})
