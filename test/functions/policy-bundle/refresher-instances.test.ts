import { describe, expect, test } from 'vitest'
import { allowTimeout, SHORTEST_DEADLINE_MS } from '#test/fakes/timers.ts'
import { server, storeIsDown, UNAVAILABLE } from './refresher-instances-setup.ts'
import { denied, instance, KEY, OTHER_KEY, useStore, withResolve } from './refresher-setup.ts'
import { bundleOf, NOW } from './setup.ts'

useStore()

describe('two instances', () => {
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

  test('one denies if the server does not say which bundle is the newest', async () => {
    const serverBundles = { newest: () => new Promise<never>(() => {}) }
    const { ask } = await instance({}, { serverBundles, ...storeIsDown })
    allowTimeout(SHORTEST_DEADLINE_MS)
    expect((await ask('any', 'validate?timeout=1s')).said).toEqual(UNAVAILABLE)
  })
})
