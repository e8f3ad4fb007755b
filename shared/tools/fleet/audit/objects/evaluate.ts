import pLimit from 'p-limit'
import { isPod } from '../../../../admission/workloads.ts'
import { createInstanceState } from '../../../../engine/instance.ts'
import type { AppliedPolicy } from '../../../../engine/types.ts'
import { createValidate } from '../../../../engine/validate.ts'
import { AdmissionError, toAdmissionError } from '../../../../errors.ts'
import { SEAL_TTL_MS } from '../../../../limits/seal.ts'
import { isImagePolicy } from '../../../../policy/types.ts'
import { hideCredentials } from '../../../../url-credentials.ts'
import type { EvaluationPorts, PodVerdict } from '../evaluate-pod.ts'
import { listSkips, markEnded } from '../exceptions.ts'
import { dropNeedlessSkips } from '../needless-skips.ts'
import { withWorkTimeout } from '../pauses.ts'
import { splitDebugRequest } from '../pod.ts'
import { listCalls, type PlannedPolicy, whySkipped } from '../policies.ts'
import { sharePolicyUses } from '../policy-use.ts'
import { listFailing, toRunningImage } from '../replay.ts'
import type { PodFinding } from '../report.ts'
import { warnOfTime } from '../running-out.ts'
import { markNew } from '../what-if.ts'
import type { VariantPlan } from './plan.ts'
import type { StoredObject } from './stored.ts'

/** How long the lookups for one object may take, in milliseconds: the longest webhook timeout. */
export const OBJECT_TIMEOUT_MS = 30_000

/**
 * How many objects of one cluster are evaluated at once, to hide the latency of policies' lookups.
 */
const CONCURRENT_OBJECTS = 8

const READS_USER = 'the policy reads request.userInfo, and an object does not record who created it'

/**
 * Returns the function that evaluates an object as it is written. It never rejects: an error is an
 * `unknown` finding. In a what-if, `current` has the policies that are in force.
 */
export function createObjectEvaluator(
  plan: VariantPlan,
  current: VariantPlan | undefined,
  ports: EvaluationPorts & { onTurn: () => Promise<void> | undefined },
): (object: StoredObject) => Promise<PodVerdict> {
  const instance = createVariantInstance(plan, ports)
  const evaluate = warnOfTime(plan, ports.now, (timed, watch) =>
    dropNeedlessSkips(timed, ports.now, (each) => createEvaluator(each, ports, watch(instance))),
  )
  const before = current && { plan: current, evaluate: createEvaluator(current, ports) }
  const limit = pLimit(CONCURRENT_OBJECTS)
  return (object) =>
    limit(async () => {
      await ports.onTurn()
      const verdict = await evaluate(object)
      if (before === undefined || verdict.findings.length === 0) return verdict
      return markNew(
        { plan, verdict },
        { plan: before.plan, verdict: await before.evaluate(object.current ?? object) },
      )
    })
}

function createVariantInstance(plan: VariantPlan, { live, context, now }: EvaluationPorts) {
  return createInstanceState({
    policies: plan.variants,
    live: async () => live,
    context: async () => context,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now,
  })
}

function createEvaluator(
  plan: VariantPlan,
  ports: EvaluationPorts,
  instance = createVariantInstance(plan, ports),
) {
  const validate = createValidate(instance)
  const toUse = sharePolicyUses()
  const apply = async ({ request, namespace, granted }: StoredObject, own: AbortSignal) => {
    const results: AppliedPolicy[] = []
    for (const call of listCalls(plan, namespace, own)) {
      const { applied, status } = await validate(request, {
        ...call,
        ...(granted && { granted }),
        forCommand: {},
      })
      if (applied === undefined) throw new AdmissionError('INTERNAL', status?.message ?? '')
      results.push(...applied())
    }
    return results
  }
  const applyAsAdmitted = async (object: StoredObject, own: AbortSignal) => {
    const { request: whole } = object
    const [request = whole, debugging] = isPod(whole) ? splitDebugRequest(whole) : []
    const created = await apply({ ...object, request }, own)
    if (debugging === undefined) return created
    return mergeResults(created, await apply({ ...object, request: debugging }, own))
  }
  return async (object: StoredObject): Promise<PodVerdict> => {
    try {
      const results = await withWorkTimeout(ports, OBJECT_TIMEOUT_MS, 'the policies', (own) =>
        applyAsAdmitted(object, own),
      )
      return { ...toVerdict(results, object, plan), uses: results.map(toUse) }
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, `auditing a ${object.self.kind}`)
      const finding = { type: 'unknown' as const, message, images: [], reasons: [] }
      return { passed: [], findings: [finding], evidence: [] }
    }
  }
}

/**
 * Keeps the worse result of each policy: a failure, then a pass by exception, then a plain pass.
 */
function mergeResults(created: readonly AppliedPolicy[], debugged: readonly AppliedPolicy[]) {
  const weigh = ({ status, exceptions }: AppliedPolicy) =>
    status === 'pass' || status === 'skip' ? Math.min(exceptions.length, 1) : 2
  const results = new Map(created.map((each) => [each.policy, each]))
  for (const each of debugged) {
    const known = results.get(each.policy)
    if (weigh(each) > (known ? weigh(known) : 0)) results.set(each.policy, each)
  }
  return [...results.values()]
}

function toVerdict(
  results: readonly AppliedPolicy[],
  { controller }: StoredObject,
  { policies }: VariantPlan,
): PodVerdict {
  const passed: string[] = []
  const findings: PodFinding[] = []
  for (const result of results) {
    // An old ReplicaSet keeps a template that its Deployment has replaced.
    if (result.autogen !== undefined && controller !== undefined) continue
    const planned = policies.get(result.policy)
    if (planned === undefined || whySkipped(planned.policy) !== undefined) continue
    const finding = toFinding(result, planned.readsUser)
    if (finding !== undefined) findings.push(...markEnded([finding], result))
    else if (result.status === 'pass') passed.push(result.policy)
  }
  return { passed, findings, evidence: [] }
}

function toFinding(
  result: AppliedPolicy,
  readsUser: PlannedPolicy['readsUser'],
): PodFinding | undefined {
  const { policy, kind, status, validationIndex, isExempt } = result
  // A policy about webhook configurations can quote their URLs.
  const message = hideCredentials(result.message)
  const policyKind = isImagePolicy(result) ? undefined : kind
  const about = { policy, policyKind, images: listFailing(result).map(toRunningImage), reasons: [] }
  if (readsUser === 'verdict' && !isExempt)
    return { type: 'unknown', ...about, message: READS_USER }
  if (status === 'pass' || status === 'skip')
    return listSkips(result, []).map((skip) => ({ ...skip, policyKind }))[0]
  if (readsUser === 'match') {
    const unless = `${READS_USER}. Unless the policy exempts that user, the result is: ${message}`
    return { type: 'unknown', ...about, message: unless }
  }
  if (status !== 'fail') return { type: 'unknown', ...about, message }
  return { type: 'fail', ...about, message, validationIndex }
}
