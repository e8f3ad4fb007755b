import {
  describeTimedFailure,
  type Failure,
  type FindFailure,
  findNearFailures,
  RENEW_DATE,
  type TimedFailure,
} from '../../../engine/time/foresee.ts'
import { comparesTime, replanSelected } from '../../../engine/time/operators.ts'
import { type Turn, watchTurns } from '../../../engine/time/turns.ts'
import { listByEnd } from './ending-exceptions.ts'
import type { PodVerdict, Watch } from './evaluate-pod.ts'
import type { AuditPlan } from './policies.ts'
import type { AuditWarning, PodFinding } from './report.ts'

type WithImages = Partial<Pick<PodFinding, 'images'>>

type Evaluator<Input extends unknown[]> = (...input: Input) => Promise<PodVerdict>

/** Evaluates with the comparisons turned for which `isTurned` holds, and the exceptions of `at`. */
type TryTurns = (isTurned: (turn: Turn) => boolean, at?: number) => Promise<PodVerdict>

/**
 * Returns an evaluator whose verdict warns of each policy that time alone will make fail soon, or
 * has made fail. The one evaluation that an audit needs anyway shows when each comparison turns, so
 * only a verdict with a turn that is near or overdue costs another.
 */
export function warnOfTime<Plan extends AuditPlan, Input extends unknown[]>(
  plan: Plan,
  getNow: () => number,
  createEvaluator: (plan: Plan, watch: Watch) => Evaluator<Input>,
): Evaluator<Input> {
  if (![...plan.policies.values()].some(({ policy }) => comparesTime(policy)))
    return createEvaluator(plan, (instance) => instance)
  const byEnd = listByEnd(plan)
  return async (...input) => {
    const now = getNow()
    const turns: Turn[] = []
    const tryTurns: TryTurns = (isTurned, at) => {
      const watch: Watch = (instance) => replanSelected(instance, watchTurns(now, turns, isTurned))
      if (at === undefined) return createEvaluator(plan, watch)(...input)
      const lasting = byEnd.filter(({ expiresAt }) => expiresAt >= at).map(({ name }) => name)
      return createEvaluator({ ...plan, exceptions: new Set(lasting) }, watch)(...input)
    }
    const verdict = await tryTurns(() => false)
    const overdue = await warnOfOverdue(verdict, turns, tryTurns)
    const near = await findNearFailures(
      toFailures(verdict),
      turns,
      (...how) => tryTurns(...how).then(toFailures),
      now,
    )
    const warnings = [...overdue, ...near.map((each) => toWarning(each))]
    if (warnings.length === 0) return verdict
    return { ...verdict, warnings: [...(verdict.warnings ?? []), ...warnings] }
  }
}

/** The warning stays beside the finding, so that an alert does not clear when the harm starts. */
async function warnOfOverdue(
  verdict: PodVerdict,
  turns: readonly Turn[],
  tryTurns: TryTurns,
): Promise<AuditWarning[]> {
  const isOverdue = ({ hasPassed, limitMs }: Turn) => hasPassed && limitMs !== undefined
  const failing = verdict.findings.filter(
    ({ type, policy }) =>
      (type === 'fail' || type === 'cannot-restart') &&
      turns.some((turn) => turn.policy === policy && isOverdue(turn)),
  )
  if (failing.length === 0) return []
  const findRenewed = toFailures(await tryTurns(isOverdue))
  return failing.flatMap(({ policy = '', message, images }) => {
    if (findRenewed(policy)) return []
    const own = turns.filter((turn) => turn.policy === policy && isOverdue(turn))
    const since = own.reduce((first, { at }) => Math.min(first, at), Number.POSITIVE_INFINITY)
    return toWarning({ policy, at: since, message, images, isCertain: true }, true)
  })
}

/** An evaluation that ends in an error as a whole has one finding, without a policy. */
function toFailures({ findings }: PodVerdict): FindFailure<Failure & WithImages> {
  return (key) => {
    const found = findings.find(({ type, policy = key }) => type !== 'skip' && policy === key)
    if (found === undefined) return undefined
    return { message: found.message, images: found.images, isCertain: found.type !== 'unknown' }
  }
}

function toWarning(failure: TimedFailure & WithImages, hasPassed = false): AuditWarning {
  const { policy, images = [], at } = failure
  return {
    type: 'time-runs-out',
    policy,
    message: `it ${describeTimedFailure(failure, hasPassed)}`,
    fix: RENEW_DATE,
    images,
    expiresAt: new Date(at).toISOString(),
  }
}
