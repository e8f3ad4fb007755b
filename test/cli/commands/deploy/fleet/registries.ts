// The two real registries of the fleet, and their images.
import { afterAll, beforeAll } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import { createWorld, type KeyName, type World } from '#test/fakes/world.ts'

/** By image: the keys that have signed it. `built` has only provenance by `release`. */
const SIGNERS = {
  old: ['release'],
  new: ['other'],
  both: ['release', 'other'],
  unsigned: [],
  built: [],
} satisfies Record<string, KeyName[]>
export type ImageName = keyof typeof SIGNERS

export const PASSWORD = 'right'

export let world: World
/** It has the same images as the open registry, and wants a password. */
export let locked: LocalRegistry
export const digests = new Map<string, string>()

/** Each test file calls this once. Both registries have each image under `shop/` and under `cache/`. */
export function useRegistries(): void {
  beforeAll(async () => {
    world = await createWorld()
    locked = await startRegistry({ auth: { kind: 'basic', username: 'robot', password: PASSWORD } })
    for (const [name, by] of Object.entries(SIGNERS)) {
      const image = await world.push(`shop/${name}`, by)
      const provenance = { predicateType: PROVENANCE, predicate: {}, layout: 'dsse' } as const
      if (name === 'built') await attest(image.target, image, world.signers.release, provenance)
      digests.set(name, image.digest)
      const stored = world.registry.repositories.get(`shop/${name}`)!
      for (const { repositories } of [world.registry, locked])
        for (const folder of ['shop', 'cache']) repositories.set(`${folder}/${name}`, stored)
    }
  })
  afterAll(() => Promise.all([world.close(), locked.close()]))
}
