import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine } from '#shared/engine/types.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import { ANY_REACH, type CompiledPolicy } from '#shared/policy/types.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { secretKeyRing } from '#shared/seal/keyring.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { NO_KMS, type World } from '#test/fakes/world.ts'
import { load } from '#test/shared/policy/documents.ts'

export async function compile(documents: readonly object[]): Promise<readonly CompiledPolicy[]> {
  const { policies, errors } = await load(documents, {
    ...STAND_IN_SETTINGS,
    exceptions: ANY_REACH,
  })
  if (errors.length > 0) throw new Error(JSON.stringify(errors))
  return policies
}

/** An engine for which every registry but the world's is empty. */
export function startEngine(
  { registry, clock }: World,
  policies: EngineOptions['policies'],
  onMissing: 'verify' | 'deny' = 'verify',
): Engine {
  const now = () => clock.now
  const unknown = { errors: [{ code: 'NAME_UNKNOWN' }] }
  const live = {
    registry: createRegistryClient({
      fetch: async (url, init) =>
        url.startsWith(registry.url) ? fetch(url, init) : Response.json(unknown, { status: 404 }),
      now,
      credentials: async () => undefined,
      plainHttpHosts: [registry.host],
      callTimeoutMs: 60_000,
    }),
    verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
  }
  return createEngine({
    policies,
    live: async () => live,
    keyRing: secretKeyRing([{ kid: 'test', secret: new Uint8Array(32).fill(7) }], nodeHash),
    outcomes: { onMissing, lifetimeMs: SEAL_TTL_MS },
    now,
  })
}
