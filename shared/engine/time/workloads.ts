import { evaluate } from '../../policy/evaluate.ts'
import type { PartialExemption } from '../../policy/exemption.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import type { CachedRun } from '../apply-policies.ts'
import { type Evaluate, evaluateCases } from '../evaluate-cases.ts'
import type { Evaluation } from '../evaluate-with-evidence.ts'
import { createPass } from '../host-calls/call-cache.ts'
import { nameObject } from '../messages/ending-exceptions.ts'
import {
  canForesee,
  describeTimedFailure,
  type Failure,
  foreseeFailures,
  RENEW_DATE,
} from './foresee.ts'

/** A policy that an object has passed, with what it was evaluated on. */
export interface PassedPolicy {
  prepared: PreparedPolicy
  exemption: PartialExemption | undefined
  view: RequestView
}

const NOT_ASKED: Failure = {
  message: 'its verdict then depends on something that has not been looked up',
  isCertain: false,
}

/** Warns of each policy that the workload has passed, and that time alone will soon make it fail. */
export async function warnOfWorkload(
  { findings, view: pinned }: Evaluation,
  sent: RequestView,
  run: CachedRun,
): Promise<string[]> {
  const { call, instance } = run
  const warnings: string[] = []
  for (const { prepared, status, exempt, failedOpen } of findings) {
    if (status !== 'pass' || exempt || failedOpen) continue
    // A policy has got the tags with their digests or as written, and has answers for only that form.
    for (const view of new Set([pinned, sent])) {
      const about = prepared.exceptions?.about(view, instance.options.now(), call.exceptions)
      const exemption = about?.status === 'partial' ? about : undefined
      warnings.push(...(await warnOfPolicy({ prepared, exemption, view }, run)))
    }
  }
  const name = nameObject(call.workload ?? sent.request)
  return [...new Set(warnings)].map((text) => `${name} ${text}`)
}

/**
 * Evaluates the policy again with the answers that the call cache has, so nobody is asked anything.
 * Each text continues the name of the workload.
 */
export async function warnOfPolicy(
  { prepared, exemption, view }: PassedPolicy,
  { callCache, instance }: CachedRun,
): Promise<string[]> {
  const { policy } = prepared
  if (!canForesee(policy)) return []
  const failures = await foreseeFailures(instance.options.now(), async (replan) => {
    const watched = await replan(prepared)
    const peek: Evaluate = (pass, options) =>
      evaluate(watched, view, (call) => callCache.peek(policy, call, pass), exemption, options)
    // The first evaluation may have passed without some attestors, which then have no answers.
    const first = createPass({ maySkip: policy.moreNeverHurts })
    const result = evaluateCases(policy, peek, { first })
    return () => {
      if (result.status === 'pass') return undefined
      if (result.status === 'pending') return NOT_ASKED
      return { message: result.message, isCertain: result.status === 'fail' }
    }
  })
  return failures.map((each) => `${describeTimedFailure(each)}; ${RENEW_DATE}`)
}
