import { describe, expect, test } from 'vitest'
import type { FetchPort } from '#shared/ports.ts'
import { server, storeIsDown, UNAVAILABLE } from './refresher-instances-setup.ts'
import { denied, instance, KEY, OTHER_KEY, useStore } from './refresher-setup.ts'
import { bundleOf } from './setup.ts'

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
})

describe('the workers of one server', () => {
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
})
