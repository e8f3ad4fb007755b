import { describe, expect, test } from 'vitest'
import { NewestBundle, PrimaryBundles } from '#cli/commands/serve/bundles.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import type { FetchPort } from '#shared/ports.ts'
import { allowTimeout, SHORTEST_DEADLINE_MS } from '#test/fakes/timers.ts'
import { denied, instance, KEY, OTHER_KEY, useStore, withResolve } from './refresher-setup.ts'
import { bundleOf, NOW } from './setup.ts'

useStore()

test("the wait for a bundle adds to that for the instance's start", async () => {
  const fetchSlowly: FetchPort = (url, init) => {
    one.clock.now += 400
    return fetch(url, init)
  }
  const one = await instance({}, { fetch: fetchSlowly })
  await one.put('first')
  one.transport.waitedMs = 1500
  await one.ask('any', 'validate?timeout=9s')
  const decision = one.lines.find(({ event }) => event === 'decision')
  expect(decision).toMatchObject({ ms: 1900, timeoutMs: 8000 - 1900 - 300 })
})

describe('two instances', () => {
  test('each have what they have seen', async () => {
    const one = await instance()
    const two = await instance()
    await one.put('first')
    await one.said('any')
    await one.put('second', { sequence: 2 })
    expect(await two.said('second')).toEqual(denied('second'))
    expect(await one.said('second')).toBe('admitted')
  })

  test('that started later takes an old bundle which the first one refuses, unless the config knows better', async () => {
    const one = await instance()
    await one.put('second', { sequence: 2 })
    await one.said('any')
    await one.put('first', { sequence: 1 })
    one.clock.now += 60_000
    await one.said('any')
    await one.settled()
    expect(await one.said('second')).toEqual(denied('second'))
    expect(await (await instance()).said('first')).toEqual(denied('first'))
    const careful = await instance({ minSequence: 2 })
    expect(await careful.said('first')).toBe('admitted')
    expect(careful.told()).toEqual([
      ['refused', expect.stringContaining('its sequence is 1, and policyBundle.minSequence is 2')],
    ])
  })
})

describe('the workers of one server', () => {
  const UNAVAILABLE = expect.stringContaining('the policies are not available')

  /** Returns what starts a worker. */
  function server(bundle: object = {}) {
    const primary = new NewestBundle()
    return async (changes: Partial<Platform> = {}) => {
      const serverBundles: PrimaryBundles = new PrimaryBundles((question) =>
        serverBundles.receive(primary.answer(serverBundles, question)),
      )
      return instance({ refreshSeconds: 10, ...bundle }, { serverBundles, ...changes })
    }
  }
  const storeIsDown = { fetch: async () => new Response(null, { status: 503 }) }

  test.each([
    { name: 'is down', changes: storeIsDown, sequence: 8 },
    { name: 'serves an older bundle', changes: {}, sequence: 6 },
    { name: 'serves another bundle of the same sequence', changes: {}, sequence: 7 },
  ])('a new one takes over the bundle while the store $name', async ({ changes, sequence }) => {
    const start = server()
    const first = await start()
    await first.put('stored', { sequence: 7 })
    await first.app.refresh?.()
    await first.put('other', { sequence })
    const second = await start(changes)
    expect(await second.said('stored')).toEqual(denied('stored'))
    expect(await second.app.refresh?.()).toMatchObject({ hasPolicies: true, sequence: 7 })
  })

  test('a living one uses what its sibling has accepted from the next review on', async () => {
    const start = server()
    const [first, second] = [await start(), await start()]
    await first.put('old', { sequence: 7 })
    for (const { app } of [first, second]) await app.refresh?.()
    await first.put('new', { sequence: 8 })
    first.clock.now += 10_000
    await first.app.refresh?.()
    const answers = await Promise.all([second.said('new'), second.said('new')])
    expect(answers).toEqual([denied('new'), denied('new')])
    expect(second.told()).toEqual([
      ['swapped', undefined],
      ['swapped', undefined],
    ])
  })

  test('one that is still fetching an older bundle does not use it', async () => {
    const start = server()
    const [fetched, released] = [withResolve(), withResolve()]
    const slow = await start({
      async fetch(url, init) {
        const response = await fetch(url, init)
        fetched.resolve()
        await released.promise
        return response
      },
    })
    await slow.put('old', { sequence: 7 })
    const started = slow.app.refresh?.()
    await fetched.promise
    await slow.put('new', { sequence: 8 })
    await (await start()).app.refresh?.()
    released.resolve()
    expect(await started).toMatchObject({ sequence: 8 })
    expect(slow.told()).toEqual([
      ['refused', expect.stringContaining('it is outdated')],
      ['swapped', undefined],
    ])
  })

  test.each([
    { onUnavailable: 'embedded', said: denied('stored') },
    { onUnavailable: 'deny', said: UNAVAILABLE },
  ])(
    'under $onUnavailable, an expired bundle counts for a new one as for the others',
    async ({ onUnavailable, said }) => {
      const start = server({ onUnavailable })
      const first = await start()
      await first.put('stored', { sequence: 7, expiresAt: NOW + 30_000 })
      await first.app.refresh?.()
      await first.put('older', { sequence: 6 })
      const second = await start()
      for (const worker of [first, second]) {
        worker.clock.now += 30_000
        expect(await worker.said('stored')).toEqual(said)
      }
    },
  )

  test.each([
    { name: 'is signed by another key', key: OTHER_KEY, sequence: 7 },
    { name: 'is older than it is said to be', key: KEY, sequence: 6 },
  ])('one denies everything if the bundle that it is handed $name', async ({ key, sequence }) => {
    const file = await bundleOf((await instance()).deployment, key, { sequence })
    const serverBundles = { newest: async () => ({ sequence: 7, hash: '', file }) }
    const { app, said } = await instance({}, { serverBundles, ...storeIsDown })
    expect(await app.refresh?.()).toMatchObject({ hasPolicies: false })
    expect(await said('any')).toEqual(UNAVAILABLE)
  })

  test('one that could not verify the bundle tries again after a pause, not for every review', async () => {
    const { deployment } = await instance()
    let file = await bundleOf(deployment, OTHER_KEY)
    const serverBundles = { newest: async () => ({ sequence: 1, hash: '', file }) }
    const { said, clock } = await instance({}, { serverBundles, ...storeIsDown })
    expect(await said('any')).toEqual(UNAVAILABLE)
    file = await bundleOf(deployment, KEY)
    expect(await said('any')).toEqual(UNAVAILABLE)
    clock.now += 1000
    expect(await said('any')).toBe('admitted')
  })

  test('one denies if the server does not say which bundle is the newest', async () => {
    const serverBundles = { newest: () => new Promise<never>(() => {}) }
    const { ask } = await instance({}, { serverBundles, ...storeIsDown })
    allowTimeout(SHORTEST_DEADLINE_MS)
    expect((await ask('any', 'validate?timeout=1s')).said).toEqual(UNAVAILABLE)
  })
})
