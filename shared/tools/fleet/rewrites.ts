import { createInstanceState, type InstanceState } from '../../engine/instance.ts'
import { mutateObject } from '../../engine/mutating/request.ts'
import type { EngineCall } from '../../engine/types.ts'
import { AdmissionError } from '../../errors.ts'
import type { JsonObject } from '../../json.ts'
import { SEAL_TTL_MS } from '../../limits/seal.ts'
import { createView } from '../../policy/request-view.ts'
import { type CompiledPolicy, isImagePolicy, POLICY_SCOPES } from '../../policy/types.ts'
import { PODS, readObject } from './audit/objects/stored.ts'
import { listTestImages } from './test-image.ts'

export interface UnverifiedRewrite {
  policy: CompiledPolicy
  message: string
  /** Admission denies the Pod that was tried, whatever webhooks the policies get. */
  isDenied: boolean
}

/**
 * Finds the MutatingPolicies that rewrite an image so that its image policy no longer covers it.
 * Each is tried on a test Pod for each glob, without any lookup. `now` is epoch milliseconds.
 */
export async function findUnverifiedRewrites(
  policies: readonly CompiledPolicy[],
  now: number,
): Promise<UnverifiedRewrite[]> {
  const mutating = policies.filter(({ mutations, autogen }) => mutations && !autogen)
  if (mutating.length === 0) return []
  const asWritten = createInstance(policies, now)
  const everywhere = createInstance(policies.map(withoutConditions), now)

  async function tryOn(policy: CompiledPolicy, pod: TestPod): Promise<UnverifiedRewrite[]> {
    const certain = await mutate(asWritten, policy, pod, [])
    if (certain?.status === 'fail')
      return [{ policy, message: `Pods are denied, because ${certain.message}`, isDenied: true }]
    const possible = await mutate(everywhere, policy, pod, [policy.name])
    const message =
      possible?.status === 'fail'
        ? `Pods may be denied, because ${possible.message}`
        : possible?.unverified
    return message ? [{ policy, message, isDenied: false }] : []
  }

  const images = listTestImages(policies)
  const namespaces = policies.filter(isImagePolicy).flatMap(({ namespace }) => namespace ?? [])
  const tries = mutating.flatMap((policy) =>
    [...new Set(policy.namespace ? [policy.namespace] : ['default', ...namespaces])].flatMap(
      (namespace) => images.map((image) => tryOn(policy, { namespace, image })),
    ),
  )
  const found = (await Promise.all(tries)).flat()
  return [...new Map(found.map((each) => [`${each.policy.source} ${each.message}`, each])).values()]
}

interface TestPod {
  namespace: string
  image: string
}

/**
 * Runs the named MutatingPolicies, or all of this kind if none is named, and returns this one's
 * finding.
 */
async function mutate(
  instance: InstanceState,
  policy: CompiledPolicy,
  { namespace, image }: TestPod,
  policies: readonly string[],
) {
  const spec = { containers: [{ name: 'test', image }] }
  const { findings } = await mutatePod(instance, policy, { namespace, spec }, policies)
  return findings.find(({ prepared }) => prepared.policy.name === policy.name)
}

/** Returns a function that runs one MutatingPolicy on a Pod with a given spec, without any lookup. */
export function createTestMutator(policy: CompiledPolicy, now: number) {
  const instance = createInstance([policy], now)
  const { namespace = 'default' } = policy
  return (spec: JsonObject) => mutatePod(instance, policy, { namespace, spec }, [policy.name])
}

function mutatePod(
  instance: InstanceState,
  { kind }: CompiledPolicy,
  { namespace, spec }: { namespace: string; spec: JsonObject },
  policies: readonly string[],
) {
  const call: EngineCall = {
    cluster: 'test',
    scope: POLICY_SCOPES[kind],
    policies,
    webhookSelects: true,
    signal: new AbortController().signal,
  }
  const metadata = { name: 'test', namespace }
  const { request } = readObject({ apiVersion: 'v1', kind: 'Pod', metadata, spec }, PODS)
  const run = { call, instance, resolver: instance.createResolver(call, request) }
  return mutateObject(createView(request), run)
}

function createInstance(policies: readonly CompiledPolicy[], now: number): InstanceState {
  return createInstanceState({
    policies,
    live: () => Promise.reject(new AdmissionError('REGISTRY_UNREACHABLE', 'no registry is called')),
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: () => now,
  })
}

/** Removes the policy's selectors. An image policy also loses its match conditions. */
function withoutConditions(policy: CompiledPolicy): CompiledPolicy {
  const { namespaceSelector: _, objectSelector: __, ...matchConstraints } = policy.matchConstraints
  return { ...policy, matchConstraints, ...(isImagePolicy(policy) && { matchConditions: [] }) }
}
