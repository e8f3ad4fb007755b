import { hasFault } from '../cel/fault.ts'
import { CEL_POLICY_COST } from '../limits/cel.ts'
import { maySkipVerification } from '../policy/analysis/skipped-verifications.ts'
import type { CaseOptions, EvaluationResult } from '../policy/evaluate.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import { createPass } from './host-calls/call-cache.ts'
import type { Pass } from './host-calls/types.ts'

// A key that cannot be read matters only if the verdict depends on it. So the policy is evaluated
// for each thing that such keys could say, and a verdict stands if every case has it.

/**
 * The most cases of one policy, which also share one CEL budget. Each image and unreadable key
 * doubles them, so this is enough for a disabled key and a Pod with ten images.
 */
const MAX_CASES = 1024

export type Evaluate = (pass: Pass, options?: CaseOptions) => EvaluationResult

const PENDING = { status: 'pending' } as const

/**
 * Evaluates a policy with an error for each count that is not known. Unless it passes so, the result
 * is the verdict that all cases have, and without one it stays that of the first evaluation.
 */
export function evaluateCases(
  policy: CompiledPolicy,
  evaluate: Evaluate,
  { first = createPass(), maxCases = MAX_CASES } = {},
): EvaluationResult {
  const run = (pass: Pass) => {
    const result = evaluate(pass)
    return pass.isProvisional ? PENDING : result
  }
  const plain = run(first)
  if (plain.status === 'pass' || plain.status === 'pending') return plain
  if (!first.needsCases || first.hasSkipped) return plain
  // If more signatures can only help, the worst and the best case stand for any number of others.
  if (policy.moreNeverHurts) {
    const worst = run(createPass({ assume: () => false }))
    if (worst.status === 'pass' || worst.status === 'pending') return worst
    const best = run(createPass({ assume: () => true }))
    if (best.status === 'fail' || best.status === 'pending') return best
    if (best.status === 'pass' && worst.status === 'fail') return plain
  }
  return findCommonVerdict(policy, evaluate, maxCases) ?? plain
}

function findCommonVerdict(
  policy: CompiledPolicy,
  evaluate: Evaluate,
  maxCases: number,
): EvaluationResult | undefined {
  let common: Decided | undefined
  let isPending = false
  let count = 0
  for (const result of listCases(policy, evaluate)) {
    if (++count > maxCases) return undefined
    // The other cases go on, so that all ask their questions in the same round.
    if (result.status === 'pending') isPending = true
    else if (isUndecided(result)) return undefined
    else if (common && (common.status === 'pass') !== (result.status === 'pass')) return undefined
    else if (common === undefined || rank(result) > rank(common)) common = result
  }
  if (isPending || common === undefined) return PENDING
  const { validationIndex: _, ...verdict } = common
  return verdict
}

type Decided = Exclude<EvaluationResult, { status: 'pending' }>

/**
 * True for an error that may come from trying cases, and so is no verdict: an audit annotation lacks
 * the unknown payload, or earlier cases have used up the shared budget.
 */
function isUndecided(result: Decided): boolean {
  if (result.status !== 'error') return false
  return result.stage === 'auditAnnotations' || hasFault(result.fault, 'budget')
}

/** The denial names the last validation that any case fails, since other cases pass the earlier ones. */
function rank(result: Decided): number {
  return result.status === 'fail' ? (result.validationIndex ?? 0) : -1
}

/**
 * Evaluates the policy for each combination of the choices that its evaluations meet: whether an
 * attestor has signed, and whether a condition on an unknown payload holds.
 */
export function* listCases(
  policy: CompiledPolicy,
  evaluate: Evaluate,
): Generator<EvaluationResult> {
  const budget = { limit: CEL_POLICY_COST, spent: 0 }
  const follows = maySkipVerification(policy) ? 'counts' : 'payloads'
  const choices: boolean[] = []
  while (true) {
    let next = 0
    const choose = () => {
      if (next === choices.length) choices.push(false)
      return choices[next++] === true
    }
    const assumed = new Map<string, boolean>()
    const assume = (key: string) => {
      if (!assumed.has(key)) assumed.set(key, choose())
      return assumed.get(key) === true
    }
    const pass = createPass({ assume, follows })
    const guess = () => (pass.lacksValue ? choose() : undefined)
    const result = evaluate(pass, { budget, guess })
    yield pass.hasWaited ? PENDING : result
    const last = choices.lastIndexOf(false)
    if (last < 0) return
    choices.splice(last, choices.length, true)
  }
}
