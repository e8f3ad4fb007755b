import { afterEach, expect, test, vi } from 'vitest'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { sameCode } from '#shared/http/errors.ts'
import { createGuardedFetch } from '#shared/http/fetch.ts'
import { Pauses } from '#shared/tools/fleet/audit/pauses.ts'

const START = Date.parse('2026-03-01T12:00:00Z')
const { signal } = new AbortController()

afterEach(() => vi.useRealTimers())

/** A fetch that answers URLs with `busy` with this status, and a clock that only a wait moves. */
function start(status: number, retryAfter?: string) {
  const state = { now: START, sent: [] as string[] }
  const pauses = new Pauses({
    signal,
    now: () => state.now,
    wait: async (ms) => {
      state.now += ms
    },
  })
  const headers: Record<string, string> = retryAfter ? { 'retry-after': retryAfter } : {}
  const fetch = pauses.watch(async (url) => {
    state.sent.push(url)
    return new Response(null, url.includes('busy') ? { status, headers } : {})
  })
  /** Sends a request, and says whether it is worth repeating after the wait. */
  const ask = async (url: string) => {
    const { mark } = pauses
    await fetch(url, {})
    return pauses.waitOut(mark, undefined, signal)
  }
  return Object.assign(state, { pauses, fetch, ask })
}

test.each<[string, number, string | undefined, number]>([
  ['429 with seconds', 429, '30', 30],
  ['429 with a date', 429, new Date(START + 90_000).toUTCString(), 90],
  ['503 with seconds', 503, '30', 30],
  ['429 without a time', 429, undefined, 1],
  ['429 with nonsense', 429, 'soon', 1],
  ['429 with more time than the run has', 429, '3600', 1],
  ['429 with a date gone by', 429, new Date(START - 1000).toUTCString(), 0],
  ['503 without a time', 503, undefined, 0],
  ['500 with seconds', 500, '30', 0],
])('the pause after %s', async (_, status, retryAfter, seconds) => {
  const run = start(status, retryAfter)
  expect(await run.ask('https://busy.test/a')).toBe(seconds > 0)
  expect(run.now - START).toBe(seconds * 1000)
})

test.each([
  ['is not tried again while its host is paused', 429, 1],
  ['is tried again after a failure that pauses nothing', 500, 2],
])('a guarded call %s', async (_, status, expected) => {
  const run = start(status)
  const guarded = createGuardedFetch({
    fetch: run.fetch,
    now: () => run.now,
    random: () => 0,
    codes: sameCode('REGISTRY_UNREACHABLE'),
    addresses: createAddressPolicy('HTTP_REFUSED'),
    callTimeoutMs: 60_000,
  })
  const onRequest = vi.fn()
  const request = { url: new URL('https://busy.example.com/a'), maxBytes: 1 }
  const call = guarded(request, { ...withoutLimits(signal), onRequest })
  await expect(call).rejects.toMatchObject({ status })
  expect(onRequest).toHaveBeenCalledTimes(expected)
})

test('one 429 stops every request to its host, but no revocation check and no other host', async () => {
  const { fetch, sent } = start(429, '30')
  for (const url of ['https://busy.test/a', 'https://busy.test/b', 'https://free.test/a'])
    await fetch(url, {})
  await fetch.direct?.('https://busy.test/crl', {})
  expect(sent).toEqual(['https://busy.test/a', 'https://free.test/a', 'https://busy.test/crl'])
})

test.each<[string, (at: number) => string, number]>([
  ['a URL that is always refused', () => 'https://busy.test/a', 2],
  ['a host that serves nothing', (at) => `https://busy.test/${at}`, 5],
  ['a host that serves others', (at) => `https://a.test/${at % 2 ? 'busy' : 'free'}/${at}`, 10],
])('the waits for %s, in 20 requests', async (_, getUrl, waits) => {
  const run = start(429, '30')
  for (let at = 0; at < 20; at++) await run.ask(getUrl(at))
  expect(run.now - START).toBe(waits * 30_000)
})

test('a host that redirects each request to a new URL, and refuses that, is not awaited for ever', async () => {
  const run = start(429, '30')
  let isWorthRepeating = true
  for (let at = 0; at < 1000 && isWorthRepeating; at++) {
    await run.fetch('https://a.test/free', {})
    isWorthRepeating = await run.ask(`https://a.test/busy/${at}`)
  }
  expect([isWorthRepeating, run.pauses.listTooLong()]).toEqual([false, ['a.test']])
  expect(run.now - START).toBeLessThanOrEqual(600_000)
})

test('a slow answer from a host that was given up starts no wait past the end', async () => {
  const run = start(429, '86400')
  for (let at = 0; at < 5; at++) await run.ask(`https://a.test/busy/${at}`)
  await Promise.all(['busy', 'free'].map((path) => run.fetch(`https://a.test/${path}`, {})))
  expect(await run.ask('https://a.test/free')).toBe(false)
  expect([run.now - START, run.pauses.listTooLong()]).toEqual([5000, ['a.test']])
})

test("a command's last cluster has as much time to wait as its first", async () => {
  const run = start(429, '400')
  await run.ask('https://busy.test/a')
  await run.ask('https://busy.test/b')
  expect(run.pauses.listTooLong()).toEqual(['busy.test'])
  run.pauses.startCluster()
  await run.ask('https://busy.test/c')
  expect([run.now - START, run.pauses.listTooLong()]).toEqual([801_000, []])
})

test.each([
  ['a wait does not count against', true, 'done'],
  ['work without a wait ends at', false, 'verifying: no answer in 60000 ms'],
])("%s a Pod's timeout", async (_, isPaused, expected) => {
  vi.useFakeTimers()
  const pauses = new Pauses({ now: Date.now, signal })
  const headers = { 'retry-after': '200' }
  const fetch = pauses.watch(async () => new Response(null, { status: 429, headers }))
  const work = async (own: AbortSignal) => {
    await fetch('https://busy.test', {})
    await (isPaused ? pauses.waitOut(0, undefined, own) : new Promise(() => undefined))
    return 'done'
  }
  const result = pauses
    .withTimeout(signal, 60_000, 'verifying', work)
    .catch(({ message }) => message)
  await vi.advanceTimersByTimeAsync(200_000)
  expect([await result, vi.getTimerCount()]).toEqual([expected, 0])
})
