import type { KubeClient } from '../../../../cluster/kube-client.ts'
import { collectionPath } from '../../../../cluster/path.ts'
import { getClusterPolicies } from '../../../../deployment/deployment.ts'
import { AdmissionError } from '../../../../errors.ts'
import { fieldAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { matchesLabels } from '../../../../policy/selector.ts'
import {
  type CompiledPolicy,
  compareTexts,
  isImagePolicy,
  policyId,
} from '../../../../policy/types.ts'
import { grouped } from '../../../grouped.ts'
import { readReach } from '../../../webhook/reach.ts'
import { getWebhooks } from '../cluster/objects.ts'
import type { Namespace } from '../dry-run/namespaces.ts'
import { generateObjects, type Subject } from '../wanted.ts'
import { createCoverage, listPodPolicies, type SampledPod, toSampledPod } from './sampled-pod.ts'

/** Pods in the one page that is read of the whole cluster. */
const PAGE_PODS = 500

/** Where that page is not all: the further namespaces that are looked into, and the Pods of each. */
const MAX_FURTHER_NAMESPACES = 10
const NAMESPACE_PODS = 30

/** Workloads that are kept for one policy and registry: enough to tell one old workload from a wrong key. */
export const MAX_SAMPLED_WORKLOADS = 5

/** Running Pods of different workloads that one policy covers, those most likely to pass first. */
export interface SampleGroup {
  /** A `policyId`. */
  policy: string
  /** The registry of their images. It is empty for a policy of another kind. */
  registry: string
  pods: SampledPod[]
  /** The policy covers further workloads there. */
  hasMore: boolean
}

export interface Sample {
  groups: SampleGroup[]
  /** `all` running Pods were seen, only `some`, or `none` because the login may not list them. */
  seen: 'all' | 'some' | 'none'
  /** How many running Pods were seen in the namespaces that the webhooks cover. */
  pods: number
  /** How many Pods were seen in other namespaces, apart from those of Kubernetes itself. */
  elsewhere?: number
  /** The image policies for Pods that cover no image of those. An exempt image counts as covered. */
  idle: CompiledPolicy[]
  /** For each exception that has ended, one Pod of each workload that it would exempt. */
  ended?: ReadonlyMap<string, readonly SampledPod[]>
  /** The namespaces that the webhooks cover. */
  namespaces: readonly Namespace[]
}

/** The sample where no cluster can be read. With it, only keys and secrets are tried. */
export const NO_SAMPLE: Sample = { groups: [], seen: 'none', pods: 0, idle: [], namespaces: [] }

/** Chooses running Pods for each policy and registry, in a number of requests that has a bound. */
export async function sampleRunningPods(
  subject: Subject & { client: KubeClient; now: number },
  all: readonly Namespace[],
): Promise<Sample> {
  const { deployment, cluster, hash, client, now } = subject
  const policies = listPodPolicies(subject)
  const namespaces = await selectCovered(subject, all)
  if (policies.length === 0) return { ...NO_SAMPLE, namespaces }
  const byName = new Map(namespaces.map((each) => [each.name, each]))
  const { exceptions } = getClusterPolicies(deployment, cluster, hash)
  const cover = await createCoverage(policies, { now, exceptions })
  const { stored, seen } = await listSomePods(client, namespaces, policies)
  const running = stored.flatMap((each) => toSampledPod(each, byName) ?? []).sort(comparePods)
  const workloads = [...grouped(running, ({ workload }) => workload).values()]
  const covered = workloads.flatMap(([pod]) => cover(pod).map((each) => ({ ...each, pod })))
  const judged = covered.filter(({ isExempt }) => !isExempt)
  for (const { pod, policy, wasVerified } of judged) if (wasVerified) pod.verifiedBy.add(policy)
  const groups = [...grouped(judged, (each) => `${each.policy} ${each.registry}`).values()].map(
    (same) => ({
      policy: same[0].policy,
      registry: same[0].registry,
      pods: same.slice(0, MAX_SAMPLED_WORKLOADS).map(({ pod }) => pod),
      hasMore: same.length > MAX_SAMPLED_WORKLOADS,
    }),
  )
  const busy = new Set(covered.map(({ policy }) => policy))
  const idle = policies.filter((each) => isImagePolicy(each) && !busy.has(policyId(each)))
  const ended = new Map<string, SampledPod[]>()
  for (const name of new Set(covered.flatMap((each) => each.ended))) {
    const pods = covered.filter((each) => each.ended.includes(name)).map(({ pod }) => pod)
    ended.set(name, [...new Set(pods)])
  }
  return {
    groups,
    seen,
    ended,
    pods: running.length,
    elsewhere: stored
      .map((pod) => stringAt(pod, 'metadata', 'namespace'))
      .filter((name) => !byName.has(name) && !name.startsWith('kube-')).length,
    idle: seen === 'none' ? [] : idle,
    namespaces,
  }
}

async function selectCovered(subject: Subject, all: readonly Namespace[]): Promise<Namespace[]> {
  const { wanted } = await generateObjects(subject, 'token', undefined)
  const selectors = wanted.flatMap(getWebhooks).map((each) => readReach(each).namespaceSelector)
  return all.filter(({ labels }) => selectors.some((selector) => matchesLabels(selector, labels)))
}

/** What the functions have verified before comes first, then what has run, then the newest. */
function comparePods(a: SampledPod, b: SampledPod): number {
  return (
    Number(b.sealedImages.length > 0) - Number(a.sealedImages.length > 0) ||
    Number(b.hasDigests) - Number(a.hasDigests) ||
    compareTexts(b.created, a.created)
  )
}

async function listSomePods(
  client: KubeClient,
  namespaces: readonly Namespace[],
  policies: readonly CompiledPolicy[],
): Promise<{ stored: JsonObject[]; seen: Sample['seen'] }> {
  const first = await listPage(client, '', PAGE_PODS)
  if (first?.isAll) return { stored: first.items, seen: 'all' }
  // A list is sorted by namespace. A login that may not list all may still list some.
  const last = stringAt(first?.items.at(-1), 'metadata', 'namespace')
  const further = chooseNamespaces(
    namespaces.filter(({ name }) => name > last),
    policies,
  )
  const pages = await Promise.all(further.map(({ name }) => listPage(client, name, NAMESPACE_PODS)))
  const read = [first, ...pages].flatMap((page) => page ?? [])
  return { stored: read.flatMap(({ items }) => items), seen: read.length > 0 ? 'some' : 'none' }
}

/** One namespace for each policy, and then others at even distances. */
function chooseNamespaces(
  namespaces: readonly Namespace[],
  policies: readonly CompiledPolicy[],
): Namespace[] {
  const ofPolicies = policies.flatMap(
    ({ namespace, matchConstraints: { namespaceSelector = {} } }) =>
      namespaces.find(
        ({ name, labels }) =>
          (namespace ?? name) === name && matchesLabels(namespaceSelector, labels),
      ) ?? [],
  )
  const step = Math.ceil(namespaces.length / MAX_FURTHER_NAMESPACES)
  const spread = namespaces.filter((_, at) => at % step === 0)
  return [...new Set([...ofPolicies, ...spread])].slice(0, MAX_FURTHER_NAMESPACES)
}

/** Undefined if the API server refuses, as it does to a login that may not list these Pods. */
async function listPage(client: KubeClient, namespace: string, limit: number) {
  const path = collectionPath({ apiVersion: 'v1', resource: 'pods', namespace })
  try {
    const { body } = await client.send({ path, query: { limit: `${limit}` } })
    return { items: objectsAt(body, 'items'), isAll: !fieldAt(body, 'metadata', 'continue') }
  } catch (thrown) {
    if (thrown instanceof AdmissionError && thrown.status !== undefined) return undefined
    throw thrown
  }
}
