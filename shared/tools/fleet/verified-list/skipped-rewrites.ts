import { toPodCreation } from '../../../admission/creation.ts'
import { createInstanceState } from '../../../engine/instance.ts'
import { mutateObject } from '../../../engine/mutating/request.ts'
import type { JsonObject } from '../../../json.ts'
import { SEAL_TTL_MS } from '../../../limits/seal.ts'
import { matchesImage } from '../../../policy/images.ts'
import { loadRuntime, preparePolicy } from '../../../policy/prepare.ts'
import { createView } from '../../../policy/request-view.ts'
import { matchesNamespace } from '../../../policy/selector.ts'
import { type CompiledPolicy, POLICY_SCOPES, policyKey } from '../../../policy/types.ts'
import { creatorsOf } from '../../../policy/workload-pod.ts'
import { listImages } from '../../pod-images.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'
import { type EvaluationPorts, POD_TIMEOUT_MS } from '../audit/evaluate-pod.ts'
import { withWorkTimeout } from '../audit/pauses.ts'
import { AUDIT_SCOPE } from '../audit/tags.ts'
import { applyToEveryPod, type EntryPod } from './entry-pod.ts'
import type { EntryVerdict } from './verdicts.ts'

// A MutatingPolicy that fails open does not run during an outage, so a Pod then keeps the images
// that the policy would have replaced. Such images must not be put on the verified list.

/**
 * Rejects an entry if such a policy may rewrite one of its images, and otherwise returns undefined.
 * `examples` are real Pods with the entry's images.
 */
export type RewriteCheck = (
  entry: EntryPod,
  examples: readonly JsonObject[],
) => Promise<EntryVerdict | undefined>

export async function createRewriteCheck(
  { policies, mutating, rewriting }: ImageList,
  ports: EvaluationPorts,
): Promise<RewriteCheck> {
  if (rewriting.length === 0) return async () => undefined
  const covering = await Promise.all(
    policies.map(async (policy) => preparePolicy(policy, await loadRuntime(policy))),
  )
  // One policy may enable or hide another's rewrite, so the policies are run both alone and
  // together.
  const chains = [
    ...rewriting.map((policy) => [policy]),
    ...(mutating.length > 1 ? [mutating] : []),
  ]
  const runners = chains.map((chain) => createRunner(chain, ports))
  return async (entry, examples) => {
    const view = createView(toPodCreation(entry))
    const isCovered = (image: string) =>
      covering.some((each) => {
        const match = matchesImage(each, view, image)
        return match.status === 'error' || match.matched
      })
    const pods = [entry.object, ...examples]
    const tried = await Promise.all(
      runners.map((run) => Promise.all(pods.map((object) => run({ ...entry, object })))),
    )
    for (const { removed, added, changedBy } of tried.flat()) {
      const [from] = removed
      const to = added.find(isCovered)
      if (from === undefined || to === undefined) continue
      const policy = rewriting.map(policyKey).find((key) => changedBy.includes(key))
      // A policy that fails closed is never skipped, so a rewrite by such policies alone is safe.
      if (policy === undefined) continue
      const message = `it rewrites ${from} to ${to}, and is skipped during an outage`
      return { status: 'rejected', policy, message, isRewritten: true }
    }
    // An error on the minimal Pod that is built from the entry is tolerated. But if a policy ends
    // in an error on the real Pods too, it may rewrite any image that no image policy covers.
    const unverified = entry.images.find((image) => !isCovered(image))
    const at = rewriting.findIndex((_, index) => tried[index]?.every(({ error }) => error))
    const [failed] = tried[at] ?? []
    const policy = rewriting[at]
    if (unverified === undefined || failed === undefined || policy === undefined) return undefined
    const message = `it may rewrite ${unverified}, and could not be tried: ${failed.error}`
    return { status: 'rejected', policy: policyKey(policy), message, isRewritten: true }
  }
}

interface Rewritten {
  removed: string[]
  added: string[]
  /** The keys of the policies that have changed the Pod. */
  changedBy: string[]
  error: string | undefined
}

/** An entry admits a Pod with any labels and creator, so the policies run without their conditions. */
function createRunner(chain: readonly CompiledPolicy[], ports: EvaluationPorts) {
  const instance = createInstanceState({
    policies: chain.map((policy) => ({ ...applyToEveryPod(policy), failurePolicy: 'Fail' })),
    live: async () => ports.live,
    context: async () => ports.context,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: ports.now,
  })
  return (pod: EntryPod): Promise<Rewritten> =>
    withWorkTimeout(ports, POD_TIMEOUT_MS, 'the mutations', async (signal) => {
      const changedBy: string[] = []
      let error: string | undefined
      let { object } = pod
      for (const { kind, name, namespace = pod.namespace, matchConstraints } of chain) {
        const request = { ...toPodCreation({ ...pod, object }), userInfo: CREATOR }
        // A namespace's labels may change, but its name cannot.
        const isSelected = matchesNamespace(matchConstraints.namespaceSelector, request, undefined)
        if (namespace !== pod.namespace || isSelected === false) continue
        const route = { scope: POLICY_SCOPES[kind], policies: [name] }
        const call = { cluster: AUDIT_SCOPE, ...route, signal }
        const run = { call, instance, resolver: instance.createResolver(call, request) }
        const mutation = await mutateObject(createView(request), run)
        object = mutation.object
        for (const { status, message, mutated, prepared } of mutation.findings) {
          if (mutated) changedBy.push(policyKey(prepared.policy))
          if (status === 'error') error ??= message
        }
      }
      const [before, after] = [listImages(pod.object), listImages(object)]
      return { removed: subtract(before, after), added: subtract(after, before), changedBy, error }
    })
}

/** Counts each use of an image, because a Pod may have it twice and a policy may rewrite only one. */
function subtract(images: readonly string[], others: readonly string[]): string[] {
  const left = [...images]
  for (const image of others) if (left.includes(image)) left.splice(left.indexOf(image), 1)
  return left
}

const [CREATOR] = creatorsOf('ReplicaSet')
