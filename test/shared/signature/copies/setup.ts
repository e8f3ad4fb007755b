import { afterAll, beforeAll, beforeEach } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { addCopies } from '#functions/adapters/copies.ts'
import type { Engine } from '#shared/engine/types.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { NO_KMS } from '#test/fakes/world.ts'
import { image, world } from '../../engine/attestations/setup.ts'

/** The copies are in `world.registry`. */
export let origin: LocalRegistry

/** Registers the hooks that set `origin`. Each test file calls it once. */
export function useOrigin(): void {
  beforeAll(async () => {
    origin = await startRegistry()
  })
  afterAll(() => origin.close())
  beforeEach(() => origin.failures.clear())
}

/** Pushes a new image to both registries, without any signature. */
export async function pushCopy() {
  const copy = await image()
  const { repository } = copy.target
  const original = { ...copy, target: { url: origin.url, repository: `acme/${repository}` } }
  await pushImage(original.target, { text: repository, tag: '1.0' })
  return { copy, original }
}

export function startEngine(policy: string): Promise<Engine> {
  const now = () => world.clock.now
  const plainHttpHosts = [world.registry.host, origin.host]
  const direct = {
    registry: createRegistryClient({
      fetch,
      now,
      credentials: async () => undefined,
      plainHttpHosts,
      callTimeoutMs: 60_000,
    }),
    verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
  }
  const copies = [{ prefix: world.registry.host, origin: `${origin.host}/acme` }]
  const live = addCopies(direct, copies, { log: () => undefined, now, headStartMs: 60_000 })
  return world.engine([policy], { live: async () => live })
}
