import { unreachable } from '../errors.ts'
import { MAX_SETTLE_ROUNDS } from '../limits/cel.ts'
import { type EvaluationResult, evaluate, failure } from '../policy/evaluate.ts'
import type { PartialExemption } from '../policy/exemption.ts'
import { getImages } from '../policy/images.ts'
import { namePlatform } from '../policy/platforms.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { type CompiledPolicy, type EvaluationError, isImagePolicy } from '../policy/types.ts'
import { type Evaluate, evaluateCases } from './evaluate-cases.ts'
import type { Exemptions } from './exemptions.ts'
import { errorFinding, type Finding, finding, type Reason, withExceptions } from './finding.ts'
import { type CallCache, createPass } from './host-calls/call-cache.ts'
import { describeUncovered, isGood } from './host-calls/call-parts.ts'
import type { Resolver } from './host-calls/resolver.ts'
import { type Learned, type Settled, unreadOf } from './host-calls/settled.ts'
import { describeCause, prependCauses } from './messages/outage.ts'
import { nameFailingPayloads } from './messages/payload-errors.ts'
import { listUnreached } from './unreached-images.ts'

/**
 * Evaluates the policies to completion. CEL never awaits: each round runs every policy that is
 * still pending, then all host calls they made are answered concurrently. At most
 * `MAX_SETTLE_ROUNDS` rounds. Never throws.
 */
export async function evaluateAll(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  {
    callCache,
    resolver,
    exemptions,
  }: { callCache: CallCache; resolver: Resolver; exemptions: Exemptions },
): Promise<Finding[]> {
  const findings = new Map<PreparedPolicy, Finding>()
  for (const prepared of policies)
    if (prepared.policy.attestors.length > 0) callCache.noteEvaluated(prepared)
  // An audit annotation may show a count, which has to be exact then.
  const maySkip = ({ moreNeverHurts, attestors, auditAnnotations }: CompiledPolicy) =>
    resolver.skipsAttestors &&
    moreNeverHurts &&
    attestors.length > 1 &&
    auditAnnotations.length === 0
  const run = (prepared: PreparedPolicy) =>
    evaluateOnce(prepared, view, callCache, exemptions.get(prepared), maySkip(prepared.policy))
  for (let round = 1; ; round++) {
    for (const prepared of policies) {
      if (findings.has(prepared)) continue
      const found = run(prepared)
      if (found !== undefined) findings.set(prepared, found)
    }
    if (findings.size === policies.length || round === MAX_SETTLE_ROUNDS) break
    // A policy that needs a withdrawn answer asks again at once, so that it waits for no other's registry.
    if (
      await callCache.withdrawSkippable(maySkip, (query) =>
        resolver.verify(query, callCache, 'cache'),
      )
    )
      for (const each of policies) if (!findings.has(each) && maySkip(each.policy)) run(each)
    await resolver.settle(callCache.takePending(), callCache)
  }
  return policies.map((prepared) => {
    const found = findings.get(prepared)
    const message = `image function calls are nested more than ${MAX_SETTLE_ROUNDS} levels deep`
    return found ?? finding(prepared, 'error', failure({ message }).message)
  })
}

/**
 * One evaluation, or undefined while a host call is pending. A pass without the skipped attestors
 * is certain, and for any other result they are asked.
 */
function evaluateOnce(
  prepared: PreparedPolicy,
  view: RequestView,
  callCache: CallCache,
  exemption: PartialExemption | undefined,
  maySkip: boolean,
): Finding | undefined {
  const { policy } = prepared
  const first = createPass({ maySkip })
  const evaluateWith =
    (way: 'answer' | 'peek'): Evaluate =>
    (pass, options) =>
      evaluate(prepared, view, (call) => callCache[way](policy, call, pass), exemption, options)
  const result = evaluateCases(policy, evaluateWith('answer'), { first })
  if (result.status === 'pending') return undefined
  const unreached =
    result.status === 'pass'
      ? listUnreached(policy, first, result.images, evaluateWith('peek')).filter((image) =>
          callCache.hasOwnEvidence(policy, image),
        )
      : []
  if (first.hasSkipped && (result.status !== 'pass' || unreached.length > 0))
    return evaluateOnce(prepared, view, callCache, exemption, false)
  if (first.hasWaited && unreached.length > 0) return undefined
  for (const image of unreached) callCache.withdrawEvidence(policy, image)
  const found = withExceptions(toFinding(prepared, result, view, callCache), exemption)
  const named = (message: string) => ({ ...found, message: namePlatform(message, found.platform) })
  if (found.status === 'pass' || found.causes?.length) return found
  if (found.status !== 'error') return named(found.message)
  const verified = found.learned?.filter(
    ({ query, settled }) => query.attestation && isGood(settled),
  )
  const attested = [...new Set(verified?.map(({ query }) => query.image))]
  const evaluation = { prepared, view, callCache, exemption, attested }
  return named(nameFailingPayloads(found.message, evaluation))
}

/** An error finding. If an outage caused it, the message starts with the service that is down. */
function failed(
  prepared: PreparedPolicy,
  result: EvaluationError,
  view: RequestView,
  callCache: CallCache,
): Finding {
  const images = getImages(prepared, view)
  const learned = learnedOf(prepared, images.status === 'ok' ? images.all : [], callCache)
  const found = errorFinding(prepared, result)
  const outages = learned.map(({ query, settled }) => {
    const error = unreadOf(settled)
    // A "not found" error needs no prefix, since the message already starts with it.
    const isNew = error && found.causes?.includes(error) && error.code !== 'REGISTRY_NOT_FOUND'
    return isNew ? describeCause(error, query.image) : ''
  })
  // "could not verify image …" is a whole message, to which Kyverno's prefix adds only a colon.
  const isUnverified = learned.some(
    ({ settled }) => settled.status === 'inconclusive' && found.causes?.includes(settled.error),
  )
  const { message } = isUnverified
    ? errorFinding(prepared, { ...result, message: result.detail ?? result.message })
    : found
  return { ...found, message: prependCauses(outages, message), learned }
}

function toFinding(
  prepared: PreparedPolicy,
  result: Exclude<EvaluationResult, { status: 'pending' }>,
  view: RequestView,
  callCache: CallCache,
): Finding {
  if (result.status === 'error') {
    return isImagePolicy(prepared.policy)
      ? failed(prepared, result, view, callCache)
      : errorFinding(prepared, result)
  }
  const learned = learnedOf(prepared, result.images, callCache)
  return { prepared, ...result, learned, reasons: reasonsOf(learned) }
}

function learnedOf(
  { policy }: PreparedPolicy,
  images: readonly string[],
  callCache: CallCache,
): Learned[] {
  const learned: Learned[] = []
  for (const image of images) learned.push(...callCache.learned(policy, image))
  return learned
}

/** Why signatures and attestations did not verify. */
function reasonsOf(learned: readonly Learned[]): Reason[] {
  const reasons: Reason[] = []
  for (const { query, settled } of learned) {
    const { image, attestor, attestation } = query
    const reason = reasonOf(settled, image)
    if (reason === undefined) continue
    reasons.push({ image, attestor, ...(attestation && { attestation }), reason })
  }
  return reasons
}

function reasonOf(settled: Settled, image: string): string | undefined {
  switch (settled.status) {
    case 'verified':
    case 'sealed':
      return undefined
    case 'rejected':
      return settled.reason
    case 'inconclusive':
    case 'unusable':
      return settled.error.message
    case 'uncovered':
      return describeUncovered(image)
    default:
      return unreachable(settled)
  }
}
