import pLimit from 'p-limit'
import { applyPatch } from '../../../../admission/patch.ts'
import { createInstanceState } from '../../../../engine/instance.ts'
import { applyMutatingPolicies } from '../../../../engine/mutating/request.ts'
import { describeUnverified } from '../../../../engine/mutating/unverified.ts'
import type { AppliedPolicy, EngineCall } from '../../../../engine/types.ts'
import { AdmissionError, toAdmissionError } from '../../../../errors.ts'
import type { JsonObject } from '../../../../json.ts'
import { SEAL_TTL_MS } from '../../../../limits/seal.ts'
import { outsideNeeds } from '../../../../policy/outside.ts'
import { everyExpression } from '../../../../policy/prepare.ts'
import {
  type CompiledPolicy,
  isMutatingKind,
  POLICY_SCOPES,
  policyKey,
} from '../../../../policy/types.ts'
import { creatorsOf } from '../../../../policy/workload-pod.ts'
import { withTimeout } from '../../../../timeout.ts'
import { listSkips } from '../exceptions.ts'
import type { JudgePorts, PodVerdict } from '../judge.ts'
import { OBJECT_TIMEOUT_MS } from '../objects/judge.ts'
import { PODS, readObject } from '../objects/stored.ts'
import { type AuditedCluster, type AuditPlan, whySkipped } from '../policies.ts'
import type { PodFinding } from '../report.ts'
import { AUDIT_SCOPE } from '../tags.ts'
import { markNew } from '../what-if.ts'

/** Pods of one cluster that are mutated at once: hides the latency of what policies look up. */
const CONCURRENT_PODS = 8

/** What the MutatingPolicies make of a new Pod. One that they leave alone keeps its identity. */
export interface MutatedPod {
  pod: JsonObject
  /** The Pod under the policies in force, if the others are only proposed. Otherwise it is `pod`. */
  current: JsonObject
  /** Their errors, and the exceptions that were used. */
  verdict: PodVerdict
}

/** Mutates a Pod that a workload of this kind makes. It never rejects. */
export type PodMutator = (pod: JsonObject, kind: string) => Promise<MutatedPod>

export function planMutations(all: readonly CompiledPolicy[], cluster: AuditedCluster): AuditPlan {
  const own = all.filter(
    (each) =>
      isMutatingKind(each.kind) &&
      !each.autogen &&
      (cluster.policies?.includes(policyKey(each)) ?? true),
  )
  const forPods = own.filter((each) => whySkipped(each) === undefined)
  return {
    policies: new Map(own.map((policy) => [policyKey(policy), { policy, readsUser: undefined }])),
    routes: (['mpol', 'nmpol'] as const).flatMap((scope) => {
      const keys = forPods.filter(({ kind }) => POLICY_SCOPES[kind] === scope).map(policyKey)
      return keys.length > 0 ? { scope, granted: new Set(keys), namespace: undefined } : []
    }),
    exceptions: cluster.exceptions && new Set(cluster.exceptions),
  }
}

/** The audited policies of one kind, and those in force if the first are only proposed. */
interface Plans {
  plan: AuditPlan
  current: AuditPlan | undefined
}

/** Undefined if no policy mutates Pods. */
export function createPodMutator(
  { plan, current }: Plans,
  images: Plans,
  ports: JudgePorts,
): PodMutator | undefined {
  if (plan.routes.length === 0 && !current?.routes.length) return undefined
  const mutate = createRunner(plan, images.plan, ports)
  const mutateNow = current && createRunner(current, images.current ?? images.plan, ports)
  const limit = pLimit(CONCURRENT_PODS)
  return (pod, kind) =>
    limit(async () => {
      const made = await mutate(pod, kind)
      const now = await mutateNow?.(pod, kind)
      return {
        pod: made.pod,
        current: (now ?? made).pod,
        verdict: now ? markNew(made, now) : made.verdict,
      }
    })
}

function createRunner(
  plan: AuditPlan,
  images: AuditPlan,
  { live, context, now, signal: outer }: JudgePorts,
) {
  const { routes, exceptions } = plan
  const instance = createInstanceState({
    policies: [...plan.policies.values(), ...images.policies.values()].map(({ policy }) => policy),
    live: async () => live,
    context: async () => context,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now,
  })
  return async (sent: JsonObject, kind: string) => {
    let pod = sent
    const findings: PodFinding[] = []
    const [userInfo] = creatorsOf(kind)
    const run = async (signal: AbortSignal) => {
      const toRequest = (object: JsonObject) => ({ ...readObject(object, PODS).request, userInfo })
      const call: EngineCall = {
        cluster: AUDIT_SCOPE,
        scope: 'mpol',
        policies: [],
        signal,
        ...(exceptions && { exceptions }),
      }
      for (const { scope } of routes) {
        const {
          applied,
          status,
          warnings,
          patch = [],
        } = await applyMutatingPolicies(toRequest(pod), { ...call, scope }, instance)
        if (applied === undefined)
          throw new AdmissionError('INTERNAL', status?.message ?? warnings.join('; '))
        findings.push(...applied().flatMap((each) => toFindings(each, plan)))
        if (patch.length > 0)
          pod = applyPatch(
            pod,
            patch.map((each) => ({ ...each })),
          )
      }
      const message = await describeUnverified(toRequest(sent), pod, { call, instance })
      if (message) findings.push({ type: 'unknown', message, images: [], reasons: [] })
    }
    try {
      await withTimeout(outer, OBJECT_TIMEOUT_MS, 'the mutations', run)
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, 'mutating a Pod')
      findings.push({ type: 'unknown', message, images: [], reasons: [] })
    }
    return { plan, pod, verdict: { passed: [], findings, evidence: [] } }
  }
}

function toFindings(result: AppliedPolicy, { policies }: AuditPlan): PodFinding[] {
  const { policy, kind: policyKind, status, message } = result
  const compiled = policies.get(policy)?.policy
  if (status !== 'error' || compiled === undefined)
    return listSkips(result, []).map((skip) => ({ ...skip, policyKind }))
  if (compiled.failurePolicy === 'Ignore') return []
  // A lookup that fails here may work for the functions.
  const mayDiffer =
    outsideNeeds(compiled).length > 0 ||
    everyExpression(compiled).some(({ needs }) => needs.some((need) => need !== 'regex'))
  return [
    { type: mayDiffer ? 'unknown' : 'fail', policy, policyKind, message, images: [], reasons: [] },
  ]
}
