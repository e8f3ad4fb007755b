import { afterAll, beforeEach } from 'vitest'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld } from '#test/fakes/world.ts'
import { by, createDocuments } from './setup.ts'

export const BOTH = `${by('release', 'other')} == 2`
export const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }

export async function createSigners() {
  const world = await createWorld()
  const [approved, built, unsigned] = await Promise.all([
    world.push('shop/approved', ['release', 'other']),
    world.push('shop/built', ['release']),
    world.push('shop/unsigned', []),
  ])

  const NOT_COUNTED = `policy shop fails, so its verification of image ${built.tagged} does not count`

  useHeldTimers((ms) => ms > 1000)
  beforeEach(() => world.reset())
  afterAll(() => world.close())

  return { world, approved, built, unsigned, NOT_COUNTED, ...createDocuments(world) }
}
