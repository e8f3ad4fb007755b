import { expect, test } from 'vitest'
import { REJECTION_TTL_MS } from '#shared/limits/cache.ts'
import { admit, podWith, said } from '#test/fakes/world.ts'
import { ADMITTED, DENIED, scan, scanned, startPhases, validate } from './recheck-setup.ts'
import { image, useWorld, world } from './setup.ts'

useWorld()

test("validate does not replace mutate's failing scan with an older one of its own", async () => {
  const [one, engine] = [await scan(await image(), true), await startPhases('verify')]
  expect(await validate(engine, one)).toBe(ADMITTED)
  await scan(one, false)
  expect(said((await admit(engine, podWith([one.pinned]))).validated)).toContain(DENIED)
})

test('a denial stays while the registry is down, even if the policy fails open', async () => {
  const one = await scan(await image(), false)
  const engine = await world.engine(scanned({ failurePolicy: 'Ignore' }))
  await validate(engine, one)
  world.clock.now += REJECTION_TTL_MS
  world.registry.failures.add({ kind: 'status', status: 500 })
  expect(await validate(engine, one)).toContain(DENIED)
})
