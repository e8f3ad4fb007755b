import { ENDS_SOON_MS } from '../../limits/exceptions.ts'
import { DAY_MS } from '../../limits/units.ts'
import { Dependencies } from '../../policy/dependencies.ts'
import { type CompiledPolicy, isImagePolicy } from '../../policy/types.ts'
import { comparesTime, type Replan } from './operators.ts'
import { type Turn, watchTurns } from './turns.ts'

/** Below this limit on an age, a date that is renewed every day would reach half of the limit. */
const SHORT_LIMIT_MS = 3 * DAY_MS

/** How early a date without a limit is warned of, in milliseconds: enough to span a weekend. */
const DEFAULT_NOTICE_MS = 3.5 * DAY_MS

/** The turns that are tried for one verdict. Each image has its own, and the first usually decides. */
const MAX_TRIED_TURNS = 16

export const RENEW_DATE =
  'attest a new scan of its images, or renew the other date that the policy compares with the time'

/** Why a policy does not pass. It is not certain after an error, or while an answer is missing. */
export interface Failure {
  message: string
  isCertain: boolean
}

/** A policy that time alone makes fail. */
export interface TimedFailure extends Failure {
  /** Its `policyKey`. */
  policy: string
  /** Epoch milliseconds. */
  at: number
}

/** The result of one evaluation: the failure of the policy with this key, unless it has passed. */
export type FindFailure<Own extends Failure = Failure> = (policy: string) => Own | undefined

/** Evaluates with the comparisons turned for which `isTurned` holds, as they are at the time `at`. */
type TryTurns<Own extends Failure> = (
  isTurned: (turn: Turn) => boolean,
  at: number,
) => Promise<FindFailure<Own>>

const TOO_MANY_TURNS: Failure = {
  message: `more than ${MAX_TRIED_TURNS} dates run out soon, which are too many to try`,
  isCertain: false,
}

/**
 * True if whoever applies a workload may be told when it will fail this policy. A validation that
 * reads the cluster may take its date from a Secret, which no warning must give away.
 */
export function canForesee(policy: CompiledPolicy): boolean {
  if (!isImagePolicy(policy) || !comparesTime(policy)) return false
  const dependencies = new Dependencies(['resource'])
  for (const { name, expression } of policy.variables) dependencies.variable(name, expression.ast)
  return policy.validations.every(({ expression }) => dependencies.of(expression.ast).size === 0)
}

/**
 * Finds the policies that pass at `now`, and that time alone will soon make fail. `evaluate` is
 * called once, and again only for a comparison that turns soon.
 */
export async function foreseeFailures(
  now: number,
  evaluate: (replan: Replan) => Promise<FindFailure>,
): Promise<TimedFailure[]> {
  const turns: Turn[] = []
  const tryTurns = (isTurned: (turn: Turn) => boolean) => evaluate(watchTurns(now, turns, isTurned))
  return findNearFailures(await tryTurns(() => false), turns, tryTurns, now)
}

/**
 * Tries the near turns in their order, because a turn may be harmless or be undone by a later one.
 * `turns` grows meanwhile: `a || b` makes its second comparison only after the first has turned.
 */
export async function findNearFailures<Own extends Failure>(
  findToday: FindFailure,
  turns: readonly Turn[],
  tryTurns: TryTurns<Own>,
  now: number,
): Promise<(TimedFailure | (Own & TimedFailure))[]> {
  const isNear = (turn: Turn) => !turn.hasPassed && turn.at - now <= getNoticeMs(turn)
  const found: TimedFailure[] = []
  const isOpen = ({ policy }: Turn) =>
    !findToday(policy) && found.every((each) => each.policy !== policy)
  for (let tried = 0, last = Number.NEGATIVE_INFINITY; ; tried++) {
    const open = turns.filter((turn) => isNear(turn) && turn.at > last && isOpen(turn))
    if (open.length === 0) return found
    const at = open.reduce((first, turn) => Math.min(first, turn.at), Number.POSITIVE_INFINITY)
    const findLater =
      tried < MAX_TRIED_TURNS
        ? await tryTurns((turn) => isNear(turn) && turn.at <= at, at)
        : () => TOO_MANY_TURNS
    for (const policy of new Set(
      open.filter((each) => each.at === at).map((each) => each.policy),
    )) {
      const failure = findLater(policy)
      if (failure) found.push({ ...failure, policy, at })
    }
    last = at
  }
}

/** A share of the limit, so that a date which is renewed in time never gets a warning. */
function getNoticeMs({ limitMs }: Turn): number {
  if (limitMs === undefined) return DEFAULT_NOTICE_MS
  return Math.min(limitMs / (limitMs < SHORT_LIMIT_MS ? 4 : 2), ENDS_SOON_MS)
}

/** The text continues the name of the workload. */
export function describeTimedFailure(
  { policy, at, message, isCertain }: TimedFailure,
  hasPassed = false,
): string {
  const time = new Date(at).toISOString().replace(/\.\d+Z/, 'Z')
  const when = hasPassed
    ? `has failed policy ${policy} since ${time}`
    : `${isCertain ? 'will' : 'may'} fail policy ${policy} from ${time}`
  return `${when}, only because time passes: ${message}`
}
