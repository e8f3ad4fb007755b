import { afterAll, beforeAll, beforeEach } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type PushedImage, type World } from '#test/fakes/world.ts'

export let world: World
export let signed: PushedImage
export let bundled: PushedImage
export let unsigned: PushedImage
export let foreign: PushedImage
export let twice: PushedImage

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useSignedImages(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    bundled = await world.push('shop/bundled', ['release'], 'dsse')
    unsigned = await world.push('shop/unsigned', [])
    foreign = await world.push('shop/foreign', ['other'])
    twice = await world.push('shop/twice', ['release', 'audit'])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

export function annotationsOf(object: JsonObject): Record<string, string> {
  return ((object.metadata as JsonObject).annotations ?? {}) as Record<string, string>
}
