import pLimit from 'p-limit'
import type { UserInfo } from '../../../../admission/types.ts'
import { toAdmissionError } from '../../../../errors.ts'
import type { JsonObject } from '../../../../json.ts'
import { getSignerSetting } from '../../../../policy/default-deny.ts'
import {
  type CompiledPolicy,
  isMutatingKind,
  POLICY_SCOPES,
  policyKey,
} from '../../../../policy/types.ts'
import { creatorsOf } from '../../../../policy/workload-pod.ts'
import { withTimeout } from '../../../../timeout.ts'
import type { NativeAdmission } from '../../native/admission.ts'
import type { PodVerdict } from '../evaluate-pod.ts'
import { OBJECT_TIMEOUT_MS } from '../objects/evaluate.ts'
import type { VariantPlan } from '../objects/plan.ts'
import { type Api, JOBS, PODS, readObject } from '../objects/stored.ts'
import { type AuditedCluster, type AuditPlan, whySkipped } from '../policies.ts'
import type { PodFinding } from '../report.ts'
import { markNew } from '../what-if.ts'
import { createRequestMutator, type MutationPorts } from './mutate-request.ts'
import { CRON_JOB_CONTROLLER, createNextPod } from './next-pod.ts'

/** How many Pods of one cluster are mutated at once, to hide the latency of policies' lookups. */
const CONCURRENT_PODS = 8

/** A new Pod, and the Job that has to be created before it. */
export interface Made {
  pod: JsonObject
  job?: JsonObject | undefined
}

/** The Pod and the Job after mutation. An unchanged object is returned as the same reference. */
export interface MutatedPod extends Made {
  /** In a what-if, the result of the current policies. Otherwise it is the same Pod and Job. */
  current: Made
  /** The errors of the MutatingPolicies, and the exceptions that were used. */
  verdict: PodVerdict
}

/** Mutates the Pod and the Job that a workload of this kind creates. It never rejects. */
export type PodMutator = (made: Made, kind: string) => Promise<MutatedPod>

export function planMutations(
  all: readonly CompiledPolicy[],
  cluster: AuditedCluster,
): VariantPlan {
  const variants = all.filter(
    (each) => isMutatingKind(each.kind) && (cluster.policies?.includes(policyKey(each)) ?? true),
  )
  const own = variants.filter((each) => !each.autogen)
  const forPods = own.filter((each) => whySkipped(each) === undefined)
  return {
    policies: new Map(own.map((policy) => [policyKey(policy), { policy, readsUser: undefined }])),
    routes: (['mpol', 'nmpol'] as const).flatMap((scope) => {
      const keys = forPods.filter(({ kind }) => POLICY_SCOPES[kind] === scope).map(policyKey)
      return keys.length > 0 ? { scope, granted: new Set(keys), namespace: undefined } : []
    }),
    exceptions: cluster.exceptions && new Set(cluster.exceptions),
    signerSetting: getSignerSetting(cluster),
    variants,
  }
}

/** The audited policies of one kind and, in a what-if, those that are in force. */
interface Plans<Plan> {
  plan: Plan
  current: Plan | undefined
}

interface MutatorPorts extends MutationPorts {
  /** The cluster's MutatingAdmissionPolicies, which run before and after the MutatingPolicies. */
  native?: NativeAdmission | undefined
}

/** Returns the function that mutates new Pods, or undefined if no policy would. */
export function createPodMutator(
  { plan, current }: Plans<VariantPlan>,
  images: Plans<AuditPlan>,
  ports: MutatorPorts,
): PodMutator | undefined {
  if (plan.variants.length === 0 && !current?.variants.length && !ports.native) return undefined
  const mutate = createRunner(plan, images.plan, ports)
  const mutateNow = current && createRunner(current, images.current ?? images.plan, ports)
  const limit = pLimit(CONCURRENT_PODS)
  return (sent, kind) =>
    limit(async () => {
      const proposed = await mutate(sent, kind)
      const now = await mutateNow?.(sent, kind)
      return {
        ...proposed.made,
        current: (now ?? proposed).made,
        verdict: now ? markNew(proposed, now) : proposed.verdict,
      }
    })
}

/** Stands in for the MutatingPolicies of a cluster that has none. */
export const leaveUnmutated: PodMutator = async (made) => ({
  ...made,
  current: made,
  verdict: { passed: [], findings: [], evidence: [] },
})

function createRunner(plan: VariantPlan, images: AuditPlan, ports: MutatorPorts) {
  const { native, signal: outer } = ports
  const verifying = [...images.policies.values()].map(({ policy }) => policy)
  const mutateRequest = createRequestMutator(plan, verifying, ports)
  return async (sent: Made, kind: string) => {
    const made = { ...sent }
    const findings: PodFinding[] = []
    const mutate = async (
      object: JsonObject,
      api: Api,
      userInfo: UserInfo,
      signal: AbortSignal,
    ) => {
      const natively = native?.mutate(object, kind)
      const toRequest = (each: JsonObject) => ({ ...readObject(each, api).request, userInfo })
      const mutated = await mutateRequest(natively?.object ?? object, toRequest, signal)
      findings.push(...mutated.findings)
      return natively?.finish(mutated.object).object ?? mutated.object
    }
    try {
      await withTimeout(outer, OBJECT_TIMEOUT_MS, 'the mutations', async (signal) => {
        made.job &&= await mutate(made.job, JOBS, CRON_JOB_CONTROLLER, signal)
        if (made.job && made.job !== sent.job) made.pod = createNextPod(made.job).pod
        made.pod = await mutate(made.pod, PODS, creatorsOf(kind)[0], signal)
      })
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, 'mutating a Pod')
      findings.push({ type: 'unknown', message, images: [], reasons: [] })
    }
    return { plan, made, verdict: { passed: [], findings, evidence: [] } }
  }
}
