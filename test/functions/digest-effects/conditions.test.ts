import { afterAll, beforeEach, expect, test } from 'vitest'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { podWith } from '#test/fakes/world.ts'
import { exception } from '../default-deny/setup.ts'
import { createShop, ifAny, RELEASES } from './setup.ts'

const { world, signed, unsigned, open, signer } = await createShop()

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

test.each([
  ['makes its match condition false', [signer('shop', 'release', RELEASES)]],
  [
    "makes an exception's condition true",
    [signer('shop', 'release'), exception(['shop'], ifAny("c.image.contains('@')"))],
  ],
])('a policy still decides if a digest %s', async (_, documents) => {
  const send = await open(documents)
  expect(await send(podWith([signed.tagged]))).toBe(signed.pinned)
  expect(await send(podWith([unsigned.tagged]))).toMatch(/^403 Policy shop failed: not signed/)
})

test('no digest is added while such a policy cannot tell', async () => {
  const send = await open([signer('shop', 'release', RELEASES)])
  world.registry.failures.add(
    { kind: 'status', status: 503, headers: { 'retry-after': '0' } },
    { on: /sha256-|referrers/ },
  )
  expect(await send(podWith([signed.tagged]))).toMatch(/^503 Policy shop error: /)
})

test('a tag whose digest would end its exception stays as written', async () => {
  const byName = { images: [unsigned.tagged], ...ifAny(`c.image == '${unsigned.tagged}'`) }
  const send = await open([signer('shop', 'release'), exception(['shop'], byName)])
  expect(await send(podWith([unsigned.tagged, signed.tagged]))).toBe(
    `${unsigned.tagged},${signed.pinned}`,
  )
})
