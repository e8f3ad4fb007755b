import pLimit from 'p-limit'
import { findController } from '../../../admission/owner.ts'
import { AdmissionError } from '../../../errors.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { needsPods } from '../needs.ts'
import type { AttestorTally } from './attestors.ts'
import {
  EXCLUDED_BY_LABELS,
  type Exclusion,
  Namespaces,
  OBJECT_EXCLUDED_BY_LABELS,
} from './coverage.ts'
import { createPodJudge, type JudgePorts, type PodVerdict } from './judge.ts'
import { createObjectJudge } from './objects/judge.ts'
import { listObjects } from './objects/list.ts'
import { PODS, readObject, type StoredObject } from './objects/stored.ts'
import { addObjects } from './objects/workloads.ts'
import { listOwners, type Owned, readOwned } from './owners.ts'
import type { SharedPlan } from './plans.ts'
import { type RunningPod, readPod } from './pod.ts'
import { type AuditedCluster, refuseIfAllSkipped } from './policies.ts'
import { toRunningImages } from './replay.ts'
import type { ClusterAudit, RunningImage } from './report.ts'
import type { ObjectSource } from './resources.ts'
import { markNew } from './what-if.ts'
import { groupByOwner } from './workloads.ts'

/** Pods of one cluster that are judged at once: hides latency, and does not flood a registry. */
const CONCURRENT_PODS = 8

export interface ClusterOptions extends JudgePorts {
  getPlan: (cluster: AuditedCluster) => Promise<SharedPlan>
  tally: AttestorTally
  /** Called as Pods are listed and judged. The audit waits for a promise that it returns. */
  onProgress?: ((step: 'listed' | 'judged', pods: number) => Promise<void> | undefined) | undefined
}

/** Pods that the policies cannot tell apart. Only the first is kept. */
interface PodGroup {
  key: string
  first: RunningPod
  images: readonly RunningImage[]
  keepsTags: boolean
}

interface ListedPod extends Owned {
  name: string
  group: PodGroup
  isSelected: boolean
  /** Kept only if a ValidatingPolicy matches Pods. */
  stored: StoredObject | undefined
}

/**
 * Audits one cluster. It lists everything first, because a list expires within minutes. Throws if
 * the cluster cannot be read, all of its policies are left out, or the signal aborts.
 */
export async function auditCluster(
  cluster: AuditedCluster,
  source: ObjectSource,
  options: ClusterOptions,
): Promise<ClusterAudit> {
  const shared = await options.getPlan(cluster)
  const { plan, current } = shared.objects
  refuseIfAllSkipped([shared.plan, plan])
  const pods = await listPods(cluster, source, shared)
  const listed = plan.routes.length > 0 ? await listObjects(plan, source) : undefined
  await options.onProgress?.('listed', pods.length)
  // These come after the Pods, so that the namespace and owner of a new Pod are among them.
  const namespaces = await Namespaces.list(source)
  const findTopOwner = await listOwners(source)

  const client = namespaces.toClient(options.context.cluster?.(cluster.name))
  // Each Pod under way listens to the signal, and Node warns if one signal has many listeners.
  const signal = AbortSignal.any([options.signal])
  const ports = { ...options, signal, context: { ...options.context, cluster: () => client } }
  const judge = createGroupJudge(shared, ports)
  const judgeReviewed = await createReviewJudge(cluster, ports)
  const exclusions = new Map<string, Exclusion | undefined>()
  const findExclusion = (namespace: string) => {
    if (!exclusions.has(namespace))
      exclusions.set(namespace, namespaces.findExclusion(namespace, cluster))
    return exclusions.get(namespace)
  }
  const onTurn = () => options.onProgress?.('judged', 0)
  const judgeObject = createObjectJudge(plan, current, {
    ...ports,
    signal: AbortSignal.any([signal]),
    onTurn,
  })
  const judged = await Promise.all(
    pods.map(async (pod) => {
      const { name, namespace, group } = pod
      const exclusion = pod.isSelected ? findExclusion(namespace) : EXCLUDED_BY_LABELS
      const verdict = exclusion
        ? exclude(group, exclusion, current !== undefined, await judgeReviewed?.(group))
        : await judge(group)
      const validated = pod.stored && !exclusion ? await judgeObject(pod.stored) : undefined
      await options.onProgress?.('judged', 1)
      return { name, namespace, owner: findTopOwner(pod), images: group.images, verdict, validated }
    }),
  )
  const objects = await Promise.all(
    (listed?.objects ?? []).map(async (object) => {
      const { namespace, object: stored } = object.request
      const exclusion = matchesLabels(
        cluster.webhooks?.objectSelector ?? {},
        labelsIn(stored ?? {}),
      )
        ? namespace && findExclusion(namespace)
        : OBJECT_EXCLUDED_BY_LABELS
      const verdict = exclusion
        ? exclude({ images: [] }, exclusion, current !== undefined)
        : await judgeObject(object)
      return { object, verdict }
    }),
  )
  if (signal.aborted)
    throw new AdmissionError('DEADLINE_EXCEEDED', 'the audit did not finish in time')
  const audit = { name: cluster.name, pods: judged.length, workloads: groupByOwner(judged) }
  if (listed === undefined) return audit
  const validated = judged.flatMap((pod) =>
    pod.validated ? [{ ...pod, verdict: pod.validated }] : [],
  )
  const workloads = addObjects(audit.workloads, validated, objects)
  return { ...audit, workloads, objects: objects.length, unlisted: listed.unlisted }
}

async function listPods(
  { pin, webhooks }: AuditedCluster,
  source: ObjectSource,
  { getKey, objects }: SharedPlan,
): Promise<ListedPod[]> {
  const isNeeded = objects.plan.needs.some(needsPods)
  const groups = new Map<string, PodGroup>()
  const listed = await source.list('Pod', (stored): ListedPod | undefined => {
    const pod = readPod(stored)
    if (pod === undefined) return undefined
    const keepsTags = pin === 'pods' && findController(pod.object) !== undefined
    const key = `${keepsTags}${getKey(pod)}`
    const group = groups.get(key) ?? {
      key,
      first: pod,
      images: toRunningImages(pod.containers),
      keepsTags,
    }
    groups.set(key, group)
    const isSelected = matchesLabels(webhooks?.objectSelector ?? {}, labelsIn(stored))
    return {
      name: pod.name,
      group,
      isSelected,
      ...readOwned(stored, pod.namespace),
      stored: isNeeded ? readObject(stored, PODS) : undefined,
    }
  })
  return listed.filter((pod) => pod !== undefined)
}

/** Returns a function that judges each group once. */
function createGroupJudge({ plan, current, share }: SharedPlan, options: ClusterOptions) {
  const judge = createPodJudge(plan, options)
  const before = current && { plan: current, judge: createPodJudge(current, options) }
  const limit = pLimit(CONCURRENT_PODS)
  const verdicts = new Map<PodGroup, Promise<PodVerdict>>()
  const judgeOnce = async ({ first, keepsTags }: PodGroup) => {
    await options.onProgress?.('judged', 0)
    const verdict = await judge(first, keepsTags)
    for (const each of verdict.evidence) options.tally.add(each)
    if (before === undefined || verdict.findings.length === 0) return verdict
    const old = await before.judge(first, keepsTags)
    return markNew({ plan, verdict }, { plan: before.plan, verdict: old })
  }
  return (group: PodGroup) => {
    const verdict = verdicts.get(group) ?? share(group.key, () => limit(judgeOnce, group))
    verdicts.set(group, verdict)
    return verdict
  }
}

/** ImagePolicyWebhook has no selectors, so its policies also judge what the webhooks leave out. */
async function createReviewJudge({ name, reviewed }: AuditedCluster, options: ClusterOptions) {
  if (reviewed === undefined) return undefined
  const shared = await options.getPlan({ name, ...reviewed })
  // The keys of the groups are from another plan, so they mean nothing to other clusters.
  return createGroupJudge({ ...shared, share: (_, judge) => judge() }, options)
}

function exclude(
  { images }: Pick<PodGroup, 'images'>,
  exclusion: Exclusion,
  isWhatIf: boolean,
  reviewed: PodVerdict = { passed: [], findings: [], evidence: [] },
): PodVerdict {
  const finding = { ...exclusion, images, reasons: [], ...(isWhatIf && { isNew: false }) }
  return { ...reviewed, findings: [finding, ...reviewed.findings] }
}
