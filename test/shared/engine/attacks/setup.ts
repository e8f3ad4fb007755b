import { afterAll, beforeAll, beforeEach } from 'vitest'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { RegistrySession } from '#shared/registry/types.ts'
import type { Verification } from '#shared/signature/types.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type KeyName, type World } from '#test/fakes/world.ts'

/** Attacks on the whole flow. Every row is one that must not get an image in. */

export let world: World

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useWorld(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

export const UNPINNED =
  '  validationConfigurations: {mutateDigest: false, verifyDigest: false, required: false}'
export const KEYS: KeyName[] = ['release', 'audit', 'other']
export const PINNED = (name: string) => `registry.example/${name}@sha256:${'a'.repeat(64)}`

export type Answer = 'yes' | 'no' | 'unknown'

/** A registry where every image exists, and a verifier that says of (image, attestor) what it is told to. */
export function knowing(answerFor: (image: string, attestor: string) => Answer): Partial<{
  live: () => Promise<Live>
}> {
  const session = {
    calls: 0,
    silent: [],
    resolve: async (reference) => ({
      reference,
      repository: { host: 'registry.example', repository: reference.repository },
      descriptor: { mediaType: '', digest: `sha256:${'a'.repeat(64)}`, size: 1 },
    }),
    context: {} as RegistrySession['context'],
  } as Partial<RegistrySession> as RegistrySession
  const verdicts: Record<Answer, Verification> = {
    yes: { status: 'verified', signer: 'somebody', candidates: [] },
    no: { status: 'rejected', reason: 'no signature', candidates: [] },
    unknown: {
      status: 'inconclusive',
      error: new AdmissionError('KMS_UNAVAILABLE', 'KMS is down'),
      candidates: [],
    },
  }
  const live: Live = {
    registry: { session: () => session },
    verifier: {
      kmsCalls: 0,
      locate: () => undefined,
      recall: () => undefined,
      verifyImage: async ({ reference }, { name }) =>
        verdicts[answerFor(reference.repository, name)],
      recallAttestation: () => undefined,
      verifyAttestation: () => Promise.reject(new TypeError('asked for an attestation')),
      readPayload: () => Promise.reject(new TypeError('asked for a payload')),
    },
  }
  return { live: async () => live }
}
