import pLimit from 'p-limit'
import { denies } from '../../../policy/decide.ts'
import { withOwnListeners } from '../../../timeout.ts'
import type { NativeAdmission } from '../native/admission.ts'
import type { AttestorTally } from './attestors.ts'
import type { Exclusion } from './coverage.ts'
import type { DigestPorts } from './digests/check.ts'
import {
  CONCURRENT_PODS,
  createPlanInstance,
  createPlanPinner,
  createPodEvaluator,
  type PodVerdict,
} from './evaluate-pod.ts'
import type { Inventory } from './inventory/format.ts'
import {
  getNativeMutations,
  type Listing,
  type ListingOptions,
  type ListingPorts,
  toRunPorts,
} from './listing.ts'
import { dropNeedlessSkips } from './needless-skips.ts'
import { createObjectEvaluator } from './objects/evaluate.ts'
import type { StoredObject } from './objects/stored.ts'
import { createFormFinder, type FormFinder, type FormPorts } from './pinning/forms.ts'
import type { Pinner } from './pinning/pinner.ts'
import { validatesImageNames } from './pinning/validating.ts'
import { createWorkloadReader } from './pinning/workloads.ts'
import type { SharedPlan } from './plans.ts'
import type { PodGroup } from './pod-groups.ts'
import type { AuditedCluster, AuditPlan } from './policies.ts'
import { warnOfTime } from './running-out.ts'
import type { OwnedWarning } from './warnings.ts'
import { markNew } from './what-if.ts'

export interface ClusterOptions extends DigestPorts, FormPorts, ListingOptions {
  tally: AttestorTally
  /** A stored workload has to pass its creation too, which excuses no earlier failure. */
  recreatesWorkloads?: boolean
  /** In a what-if, finds the workloads that would no longer come back in an outage. */
  warnOfLost?: ((listing: Listing, ports: ListingPorts) => Promise<OwnedWarning[]>) | undefined
  /**
   * Receives what runs, once when the Pods are listed and again with their states, so that an audit
   * that is cut short still leaves a record.
   */
  onInventory?: ((cluster: string, inventory: Inventory) => void) | undefined
}

/** What the evaluations of Pods, templates and other objects share. */
export interface AuditRun {
  cluster: AuditedCluster
  shared: SharedPlan
  ports: ClusterOptions
  native: NativeAdmission | undefined
  isWhatIf: boolean
  findExclusion: (namespace: string) => Exclusion | undefined
  evaluateGroup: (group: PodGroup) => Promise<PodVerdict>
  evaluateReviewed: AuditRun['evaluateGroup'] | undefined
  evaluateObject: (object: StoredObject) => Promise<PodVerdict>
  evaluateByImages: AuditRun['evaluateObject']
  findForms: FormFinder
}

export async function startRun(listing: Listing, options: ClusterOptions): Promise<AuditRun> {
  const { cluster, shared } = listing
  const { namespaces } = listing.contents
  const ports = toRunPorts(listing, options)
  const exclusions = new Map<string, Exclusion | undefined>()
  const findExclusion = (namespace: string) => {
    if (!exclusions.has(namespace))
      exclusions.set(namespace, namespaces.findExclusion(namespace, cluster))
    return exclusions.get(namespace)
  }
  const createEvaluator = ({ plan, current }: SharedPlan['owned']) =>
    createObjectEvaluator(plan, current, {
      ...ports,
      signal: withOwnListeners(ports.signal),
      onTurn: () => options.onProgress?.('evaluated', 0),
    })
  const validate = createEvaluator(shared.objects)
  const readWorkload = createWorkloadReader(shared, ports)
  return {
    cluster,
    shared,
    ports,
    native: getNativeMutations(listing),
    isWhatIf: shared.current !== undefined,
    findExclusion,
    evaluateGroup: createGroupEvaluator(shared, ports, (plan) => createPlanPinner(plan, ports)),
    evaluateReviewed: await createReviewEvaluator(cluster, ports),
    evaluateObject: validatesImageNames(shared)
      ? async (object) => validate(await readWorkload(object))
      : validate,
    evaluateByImages: createEvaluator(shared.owned),
    findForms: createFormFinder(shared, ports),
  }
}

/** A what-if counts a Deny policy as denying even if the cluster is in audit mode. */
export function isEnforced(key: string, { cluster, shared, isWhatIf }: AuditRun): boolean {
  const planned = shared.plan.policies.get(key)
  return (isWhatIf || cluster.mode !== 'audit') && planned !== undefined && denies(planned.policy)
}

/** Returns a function that evaluates each group once. */
function createGroupEvaluator(
  { plan, current, share }: SharedPlan,
  options: ClusterOptions,
  getPinner?: (plan: AuditPlan) => Pinner,
) {
  const instance = createPlanInstance(plan, options)
  const pin = getPinner?.(plan)
  // The evaluations without exceptions, and by the current policies, are only compared with this one.
  const evaluate = warnOfTime(plan, options.now, (timed, watch) =>
    dropNeedlessSkips(timed, options.now, (each) =>
      createPodEvaluator(each, options, { countsImages: each === plan, instance, watch, pin }),
    ),
  )
  const before = current && {
    plan: current,
    evaluate: createPodEvaluator(current, options, { pin: getPinner?.(current) }),
  }
  const limit = pLimit(CONCURRENT_PODS)
  const verdicts = new Map<PodGroup, Promise<PodVerdict>>()
  const evaluateOnce = async (group: PodGroup) => {
    const { first, current: now = first } = group
    await options.onProgress?.('evaluated', 0)
    const verdict = await evaluate(first, group)
    for (const each of verdict.evidence) options.tally.add(each)
    if (before === undefined || verdict.findings.length === 0) return verdict
    const old = await before.evaluate(now, group)
    return markNew({ plan, verdict }, { plan: before.plan, verdict: old })
  }
  return (group: PodGroup) => {
    const verdict = verdicts.get(group) ?? share(group.key, () => limit(evaluateOnce, group))
    verdicts.set(group, verdict)
    return verdict
  }
}

/**
 * ImagePolicyWebhook has no selectors, so its policies also evaluate what the webhooks leave out.
 */
async function createReviewEvaluator(cluster: AuditedCluster, options: ClusterOptions) {
  const { name, reviewed, api } = cluster
  if (reviewed === undefined) return undefined
  const shared = await options.getPlan({
    name,
    ...reviewed,
    ...(api && { api }),
  })
  // The keys of the groups are from another plan, so they mean nothing to other clusters.
  return createGroupEvaluator({ ...shared, share: (_, evaluate) => evaluate() }, options)
}
