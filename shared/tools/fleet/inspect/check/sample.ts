import type { KubeClient } from '../../../../cluster/kube-client.ts'
import { collectionPath } from '../../../../cluster/path.ts'
import { getClusterPolicies } from '../../../../deployment/deployment.ts'
import { AdmissionError } from '../../../../errors.ts'
import { fieldAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { labelsIn, matchesLabels } from '../../../../policy/selector.ts'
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
import { type DeployedCluster, generateObjects } from '../wanted.ts'
import {
  createCoverage,
  isEvaluated,
  listPodPolicies,
  type SampledPod,
  toSampledPod,
} from './sampled-pod.ts'

/** One page of this many Pods is read from the whole cluster. */
const PAGE_PODS = 500

/**
 * If the cluster has more Pods, this many further namespaces are read, with this many Pods from
 * each.
 */
const MAX_FURTHER_NAMESPACES = 10
const NAMESPACE_PODS = 30

/** In a cluster with more Pods, this many namespaces that the webhooks exclude are read as well. */
const MAX_EXCLUDED_NAMESPACES = 10

/**
 * This many workloads are sampled for each policy and registry. That is enough to distinguish one
 * old, unsigned workload from a wrong key, which fails them all.
 */
export const MAX_SAMPLED_WORKLOADS = 5

/** Running Pods of different workloads that one policy covers, those most likely to pass first. */
export interface SampleGroup {
  /** A `policyId`. */
  policy: string
  /** The registry of their images. It is empty for a policy of another kind. */
  registry: string
  pods: SampledPod[]
  /** The policy covers more workloads of that registry than `pods` has. */
  hasMore: boolean
}

export interface Sample {
  groups: SampleGroup[]
  /** `all` running Pods were seen, only `some`, or `none` because the login may not list them. */
  seen: 'all' | 'some' | 'none'
  /** The number of Pods that were read and that match the webhooks' selectors. */
  pods: number
  /** The image policies that match no image of those Pods. An exempt image counts as matched. */
  idle: CompiledPolicy[]
  /** For each exception that has ended, one Pod of each workload that it would exempt. */
  ended?: ReadonlyMap<string, readonly SampledPod[]>
  /** The namespaces that the webhooks cover. */
  namespaces: readonly Namespace[]
}

/** The sample of a cluster that cannot be read. With it, only keys and secrets are tried. */
export const NO_SAMPLE: Sample = { groups: [], seen: 'none', pods: 0, idle: [], namespaces: [] }

/** The running Pods that were read, in any namespace, whether or not the webhooks cover it. */
export interface RunningPods extends Pick<Sample, 'seen' | 'namespaces'> {
  pods: SampledPod[]
}

type Reader = DeployedCluster & { client: KubeClient; now: number }

/** Chooses running Pods for each policy and registry, in a limited number of requests. */
export async function sampleRunningPods(
  reader: Reader,
  all: readonly Namespace[],
): Promise<Sample> {
  if (listPodPolicies(reader).length === 0)
    return { ...NO_SAMPLE, namespaces: await selectCovered(reader, all) }
  return chooseSample(reader, await readRunningPods(reader, all))
}

/**
 * Reads the Pods of a small cluster, and some of those of a large one. In a large one it also looks
 * into the first namespaces that the webhooks leave out and for which `isOfInterest` is true.
 */
export async function readRunningPods(
  reader: Reader,
  all: readonly Namespace[],
  isOfInterest: (excluded: Namespace) => boolean = () => false,
): Promise<RunningPods> {
  const namespaces = await selectCovered(reader, all)
  const covered = new Set(namespaces)
  const excluded = all.filter((each) => !covered.has(each) && isOfInterest(each))
  const { stored, seen } = await listSomePods(reader, namespaces, excluded)
  const byName = new Map(all.map((each) => [each.name, each]))
  const pods = stored.flatMap((each) => toSampledPod(each, byName) ?? []).sort(comparePods)
  return { pods, seen, namespaces }
}

/** Chooses, for each policy and registry, some of the Pods that the webhooks would get. */
export async function chooseSample(
  subject: DeployedCluster & { now: number },
  { pods, seen, namespaces }: RunningPods,
): Promise<Sample> {
  const { deployment, cluster, hash, now } = subject
  const policies = listPodPolicies(subject)
  const { exceptions } = getClusterPolicies(deployment, cluster, hash)
  const cover = await createCoverage(policies, { now, exceptions })
  const names = new Set(namespaces.map(({ name }) => name))
  const { objectSelector = {} } = cluster.webhooks ?? {}
  const running = pods.filter(
    ({ namespace, object }) =>
      names.has(namespace.name) && matchesLabels(objectSelector, labelsIn(object)),
  )
  const workloads = [...grouped(running, ({ workload }) => workload).values()]
  const covered = workloads.flatMap(([pod]) => cover(pod).map((each) => ({ ...each, pod })))
  const evaluated = covered.filter(isEvaluated)
  for (const { pod, policy, wasVerified } of evaluated) if (wasVerified) pod.verifiedBy.add(policy)
  // One passing Pod settles its whole group, so each target of a rewrite needs its own group.
  const getGroup = ({ policy, registry, pod }: (typeof evaluated)[number]) =>
    [policy, registry, ...(registry ? listRewriteTargets(pod) : [])].join(' ')
  const groups = [...grouped(evaluated, getGroup).values()].map((same) => ({
    policy: same[0].policy,
    registry: same[0].registry,
    pods: same.slice(0, MAX_SAMPLED_WORKLOADS).map(({ pod }) => pod),
    hasMore: same.length > MAX_SAMPLED_WORKLOADS,
  }))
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
    idle: seen === 'none' ? [] : idle,
    namespaces,
  }
}

/** The registries and paths to which a Pod's images are rewritten, without the images' own names. */
function listRewriteTargets({ rewrites }: SampledPod): string[] {
  return [...new Set(rewrites?.map(({ to }) => to.replace(/[^/]*$/, '')))]
}

async function selectCovered(
  subject: DeployedCluster,
  all: readonly Namespace[],
): Promise<Namespace[]> {
  const { wanted } = await generateObjects(subject, 'token', undefined)
  const selectors = wanted.flatMap(getWebhooks).map((each) => readReach(each).namespaceSelector)
  return all.filter(({ labels }) => selectors.some((selector) => matchesLabels(selector, labels)))
}

/**
 * Sorts the Pods that the functions have verified before first, then those whose images were
 * pulled, and then the newest.
 */
function comparePods(a: SampledPod, b: SampledPod): number {
  return (
    Number(b.sealedImages.length > 0) - Number(a.sealedImages.length > 0) ||
    Number(b.hasDigests) - Number(a.hasDigests) ||
    compareTexts(b.created, a.created)
  )
}

async function listSomePods(
  reader: Reader,
  namespaces: readonly Namespace[],
  excluded: readonly Namespace[],
): Promise<{ stored: JsonObject[]; seen: Sample['seen'] }> {
  const { client } = reader
  const first = await listPage(client, '', PAGE_PODS)
  if (first?.isAll) return { stored: first.items, seen: 'all' }
  // The API server sorts Pods by namespace, so only the namespaces after the first page are unread.
  // If the login may not list all Pods, it may still list those of single namespaces.
  const last = stringAt(first?.items.at(-1), 'metadata', 'namespace')
  const isUnread = ({ name }: Namespace) => name > last
  const further = [
    ...chooseNamespaces(namespaces.filter(isUnread), listPodPolicies(reader)),
    ...excluded.filter(isUnread).slice(0, MAX_EXCLUDED_NAMESPACES),
  ]
  const pages = await Promise.all(further.map(({ name }) => listPage(client, name, NAMESPACE_PODS)))
  const read = [first, ...pages].flatMap((page) => page ?? [])
  return { stored: read.flatMap(({ items }) => items), seen: read.length > 0 ? 'some' : 'none' }
}

/** Chooses one namespace for each policy, and then others that are spread evenly over the list. */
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

/** Returns undefined if the API server refuses, as it does if the login may not list these Pods. */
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
