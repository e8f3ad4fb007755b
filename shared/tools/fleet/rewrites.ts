import { createInstanceState } from '../../engine/instance.ts'
import { mutateObject } from '../../engine/mutating/request.ts'
import type { EngineCall } from '../../engine/types.ts'
import { AdmissionError } from '../../errors.ts'
import { SEAL_TTL_MS } from '../../limits/seal.ts'
import { createView } from '../../policy/request-view.ts'
import { type CompiledPolicy, POLICY_SCOPES } from '../../policy/types.ts'
import { PODS, readObject } from './audit/objects/stored.ts'
import { listTestImages } from './test-image.ts'

/**
 * Finds the MutatingPolicies that take images out of their image policy, by trying each on a Pod for
 * each glob. Nothing is looked up. `now` is epoch milliseconds.
 */
export async function findUnverifiedRewrites(
  policies: readonly CompiledPolicy[],
  now: number,
): Promise<{ policy: CompiledPolicy; message: string }[]> {
  const mutating = policies.filter(({ mutations, autogen }) => mutations && !autogen)
  if (mutating.length === 0) return []
  const instance = createInstanceState({
    policies,
    live: () => Promise.reject(new AdmissionError('REGISTRY_UNREACHABLE', 'no registry is called')),
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: () => now,
  })

  async function tryOn(policy: CompiledPolicy, image: string) {
    const call: EngineCall = {
      cluster: 'test',
      scope: POLICY_SCOPES[policy.kind],
      policies: [policy.name],
      webhookSelects: true,
      signal: new AbortController().signal,
    }
    const metadata = { name: 'test', namespace: policy.namespace ?? 'default' }
    const spec = { containers: [{ name: 'test', image }] }
    const { request } = readObject({ apiVersion: 'v1', kind: 'Pod', metadata, spec }, PODS)
    const run = { call, instance, resolver: instance.createResolver(call, request) }
    const { unverified } = await mutateObject(createView(request), run)
    return unverified ? { policy, message: unverified } : []
  }

  const images = listTestImages(policies)
  const found = mutating.flatMap((policy) => images.map((image) => tryOn(policy, image)))
  return (await Promise.all(found)).flat()
}
