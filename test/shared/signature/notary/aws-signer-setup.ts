import { afterAll, beforeAll, beforeEach } from 'vitest'
import { type FakeSigner, pushWithEnvelopes, startAwsSigner } from '#test/fakes/aws-signer.ts'
import type { EnvelopeOptions } from '#test/fakes/notary.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { arrange } from './signer-cases.ts'

export let world: World
export let signer: FakeSigner

/** Registers the setup and cleanup for the tests of the calling file. */
export function useSigner(): void {
  beforeAll(async () => {
    world = await createWorld()
    signer = await startAwsSigner()
  })
  afterAll(() => Promise.all([world.close(), signer.close()]))
  beforeEach(() => {
    world.reset()
    arrange(signer)
  })
}

let pushed = 0
export const push = (...signatures: EnvelopeOptions[]) =>
  pushWithEnvelopes(world.registry, `app/${++pushed}`, ...signatures)

export const OUTAGE = { status: 403, errorType: 'AccessDeniedException' }
