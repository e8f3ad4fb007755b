import pLimit from 'p-limit'
import type { Owner } from '../../../admission/owner.ts'
import { AdmissionError } from '../../../errors.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { withOwnListeners } from '../../../timeout.ts'
import type { AttestorTally } from './attestors.ts'
import {
  EXCLUDED_BY_LABELS,
  type Exclusion,
  Namespaces,
  OBJECT_EXCLUDED_BY_LABELS,
} from './coverage.ts'
import { createPodJudge, type JudgePorts, type PodVerdict } from './judge.ts'
import { dropNeedlessSkips } from './needless-skips.ts'
import { createObjectJudge } from './objects/judge.ts'
import { listObjects } from './objects/list.ts'
import type { StoredObject } from './objects/stored.ts'
import { addObjects, type JudgedObject } from './objects/workloads.ts'
import { listOwners, type Owned } from './owners.ts'
import type { SharedPlan } from './plans.ts'
import { type ListedPod, listPods, type PodGroup } from './pod-groups.ts'
import { type AuditedCluster, refuseIfAllSkipped } from './policies.ts'
import type { ClusterAudit } from './report.ts'
import type { ObjectSource } from './resources.ts'
import { markNew } from './what-if.ts'
import { groupByOwner, type JudgedPod } from './workloads.ts'

/** Pods of one cluster that are judged at once: hides latency, and does not flood a registry. */
const CONCURRENT_PODS = 8

export interface ClusterOptions extends JudgePorts {
  getPlan: (cluster: AuditedCluster) => Promise<SharedPlan>
  tally: AttestorTally
  /** Called as Pods are listed and judged. The audit waits for a promise that it returns. */
  onProgress?: ((step: 'listed' | 'judged', pods: number) => Promise<void> | undefined) | undefined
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
  refuseIfAllSkipped([shared.plan, shared.objects.plan])
  const contents = await listContents(cluster, source, shared, options)
  const run = startRun(cluster, shared, contents.namespaces, options)
  const pods = await judgePods(contents, run)
  const objects = await judgeObjects(contents.listed?.objects ?? [], run)
  if (run.ports.signal.aborted)
    throw new AdmissionError('DEADLINE_EXCEEDED', 'the audit did not finish in time')
  const audit = { name: cluster.name, pods: pods.length, workloads: groupByOwner(pods) }
  if (contents.listed === undefined) return audit
  const validated = pods.flatMap((pod) =>
    pod.validated ? [{ ...pod, verdict: pod.validated }] : [],
  )
  const workloads = addObjects(audit.workloads, validated, objects)
  return { ...audit, workloads, objects: objects.length, unlisted: contents.listed.unlisted }
}

interface Contents {
  pods: readonly ListedPod[]
  /** Undefined without a ValidatingPolicy. */
  listed: Awaited<ReturnType<typeof listObjects>> | undefined
  namespaces: Namespaces
  findTopOwner: (pod: Owned) => Owner
}

async function listContents(
  cluster: AuditedCluster,
  source: ObjectSource,
  shared: SharedPlan,
  { onProgress }: ClusterOptions,
): Promise<Contents> {
  const { plan } = shared.objects
  const pods = await listPods(cluster, source, shared)
  const listed = plan.routes.length > 0 ? await listObjects(plan, source) : undefined
  await onProgress?.('listed', pods.length)
  // These come after the Pods, so that the namespace and owner of a new Pod are among them.
  const namespaces = await Namespaces.list(source)
  return { pods, listed, namespaces, findTopOwner: await listOwners(source) }
}

/** What judging the Pods and judging the other objects share. */
interface AuditRun {
  cluster: AuditedCluster
  shared: SharedPlan
  ports: ClusterOptions
  isWhatIf: boolean
  findExclusion: (namespace: string) => Exclusion | undefined
  judgeObject: (object: StoredObject) => Promise<PodVerdict>
}

function startRun(
  cluster: AuditedCluster,
  shared: SharedPlan,
  namespaces: Namespaces,
  options: ClusterOptions,
): AuditRun {
  const { plan, current } = shared.objects
  const client = namespaces.toClient(options.context.cluster?.(cluster.name))
  const context = { ...options.context, cluster: () => client }
  const ports = { ...options, signal: withOwnListeners(options.signal), context }
  const exclusions = new Map<string, Exclusion | undefined>()
  const findExclusion = (namespace: string) => {
    if (!exclusions.has(namespace))
      exclusions.set(namespace, namespaces.findExclusion(namespace, cluster))
    return exclusions.get(namespace)
  }
  const judgeObject = createObjectJudge(plan, current, {
    ...ports,
    signal: withOwnListeners(ports.signal),
    onTurn: () => options.onProgress?.('judged', 0),
  })
  return { cluster, shared, ports, isWhatIf: current !== undefined, findExclusion, judgeObject }
}

/** `verdict` is that of the image policies, and `validated` that of the ValidatingPolicies. */
async function judgePods(
  { pods, findTopOwner }: Contents,
  { cluster, shared, ports, isWhatIf, findExclusion, judgeObject }: AuditRun,
): Promise<(JudgedPod & { validated: PodVerdict | undefined })[]> {
  const judge = createGroupJudge(shared, ports)
  const judgeReviewed = await createReviewJudge(cluster, ports)
  return Promise.all(
    pods.map(async (pod) => {
      const { name, namespace, group } = pod
      const exclusion = pod.isSelected ? findExclusion(namespace) : EXCLUDED_BY_LABELS
      const verdict = exclusion
        ? exclude(group, exclusion, isWhatIf, await judgeReviewed?.(group))
        : await judge(group)
      const validated = pod.stored && !exclusion ? await judgeObject(pod.stored) : undefined
      await ports.onProgress?.('judged', 1)
      return { name, namespace, owner: findTopOwner(pod), images: group.images, verdict, validated }
    }),
  )
}

function judgeObjects(
  objects: readonly StoredObject[],
  { cluster, isWhatIf, findExclusion, judgeObject }: AuditRun,
): Promise<JudgedObject[]> {
  const selector = cluster.webhooks?.objectSelector ?? {}
  return Promise.all(
    objects.map(async (object) => {
      const { namespace, object: stored } = object.request
      const exclusion = matchesLabels(selector, labelsIn(stored ?? {}))
        ? namespace && findExclusion(namespace)
        : OBJECT_EXCLUDED_BY_LABELS
      const verdict = exclusion
        ? exclude({ images: [] }, exclusion, isWhatIf)
        : await judgeObject(object)
      return { object, verdict }
    }),
  )
}

/** Returns a function that judges each group once. */
function createGroupJudge({ plan, current, share }: SharedPlan, options: ClusterOptions) {
  const judge = dropNeedlessSkips(plan, (each) => createPodJudge(each, options))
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
