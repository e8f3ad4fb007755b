import { readContainerImages } from '../../../../admission/rewritten-images.ts'
import type { KubeClient } from '../../../../cluster/kube-client.ts'
import type { JsonObject } from '../../../../json.ts'
import { everyExpression, NAMESPACE_NEED } from '../../../../policy/prepare.ts'
import { type CompiledPolicy, isMutatingKind } from '../../../../policy/types.ts'
import { Namespaces } from '../../audit/coverage.ts'
import { planAudit } from '../../audit/policies.ts'
import { createApiSource } from '../../audit/resources.ts'
import { createPodMutator, planMutations } from '../../audit/templates/mutations.ts'
import { listPodPolicies } from '../../inspect/check/sampled-pod.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'

export interface Mutated {
  /** It is undefined if a policy denies the Pod or ends in an error. */
  pod: JsonObject | undefined
  /**
   * Set if the Pod is denied because this MutatingPolicy rewrites an image so that its image policy
   * no longer covers it.
   */
  denial?: { policy: string; message: string } | undefined
}

/** Runs a cluster's MutatingPolicies on this machine. `kind` is that of the Pod's owner. */
export interface Mutator {
  mutate(pod: JsonObject, kind: string): Promise<Mutated>
  /** Runs each policy by itself, and returns those that give the Pod new images. */
  listRewrites(
    pod: JsonObject,
    kind: string,
  ): Promise<{ policy: CompiledPolicy; images: string[] }[]>
  policies: readonly CompiledPolicy[]
  /** Some policies are left out, because they need the functions' logins. */
  isPartial: boolean
}

export function listMutatingPolicies(subject: DeployedCluster): CompiledPolicy[] {
  // Audit mode reports mutations, and applies none.
  if (subject.cluster.mode === 'audit') return []
  return listPodPolicies(subject).filter(({ kind }) => isMutatingKind(kind))
}

export function mayRewriteImages(policy: CompiledPolicy): boolean {
  return everyExpression(policy).some(({ source }) => source.includes('image'))
}

/** True if the policy reads from a registry, over HTTP, or other objects than its namespace. */
function needsLogins(policy: CompiledPolicy): boolean {
  return everyExpression(policy).some(({ needs }) =>
    needs.some((need) => need !== 'regex' && need !== NAMESPACE_NEED),
  )
}

/**
 * Returns undefined if there is no policy to run, or if a policy that may rewrite images needs the
 * functions' logins, so that a Pod's final images cannot be computed here.
 */
export async function createMutator(
  reader: DeployedCluster & { client: KubeClient; now: number; signal: AbortSignal },
): Promise<Mutator | undefined> {
  const { deployment, cluster, client, signal } = reader
  const all = listMutatingPolicies(reader)
  const policies = all.filter((each) => !needsLogins(each))
  if (policies.length === 0 || all.filter(needsLogins).some(mayRewriteImages)) return undefined
  const namespaces = (await Namespaces.list(createApiSource(client))).toClient(undefined)
  const ports = { context: { cluster: () => namespaces }, now: () => reader.now, signal }
  const create = async (some: readonly CompiledPolicy[], verifying: readonly CompiledPolicy[]) => {
    const images = { plan: await planAudit(verifying, cluster), current: undefined }
    const plans = { plan: planMutations(some, cluster), current: undefined }
    const run = createPodMutator(plans, images, ports)
    return async (sent: JsonObject, kind: string) => {
      const mutated = await run?.({ pod: sent }, kind)
      const findings = mutated?.verdict.findings ?? []
      // If a rewrite takes an image out of a policy that only audits, the finding has no `policy`,
      // and is not a failure.
      const failure = findings.find(({ type, policy }) => type !== 'skip' && policy !== undefined)
      return { pod: mutated?.pod ?? sent, failure }
    }
  }
  const [checked, unchecked, ...singles] = await Promise.all([
    create(policies, deployment.policies),
    create(policies, []),
    ...policies.map((each) => create([each], [])),
  ])
  return {
    policies,
    isPartial: policies.length < all.length,
    async mutate(sent, kind) {
      const { pod, failure } = await checked(sent, kind)
      if (failure === undefined) return { pod }
      // A failure that also occurs without the image policies is an error in a MutatingPolicy, and
      // not a denial. The functions' check reports those.
      if ((await unchecked(sent, kind)).failure) return { pod: undefined }
      return { pod: undefined, denial: { policy: failure.policy ?? '', message: failure.message } }
    },
    async listRewrites(sent, kind) {
      const before = readContainerImages(sent)
      const results = await Promise.all(singles.map((each) => each(sent, kind)))
      return policies.flatMap((policy, at) => {
        const images = [...readContainerImages(results[at]?.pod ?? sent)]
          .filter(([name, image]) => before.get(name) !== image)
          .map(([, image]) => image)
        return images.length > 0 ? { policy, images } : []
      })
    },
  }
}
