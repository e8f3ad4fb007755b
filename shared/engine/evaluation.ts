import { listHostErrors } from '../cel/fault.ts'
import type { Host } from '../cel/types.ts'
import { type AdmissionError, unreachable } from '../errors.ts'
import { MAX_SETTLE_ROUNDS } from '../limits/cel.ts'
import type { Excuse } from '../policy/denial-message.ts'
import {
  type EvaluationResult,
  evaluate,
  matchConditions,
  POLICY_ERROR,
  selectsNamespace,
} from '../policy/evaluate.ts'
import type { Exemption, PartialExemption } from '../policy/exemption.ts'
import { getImages } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { type EvaluationError, isImagePolicy } from '../policy/types.ts'
import { type CallCache, createPass } from './host-calls/call-cache.ts'
import { describeUncovered } from './host-calls/call-parts.ts'
import { toHostError } from './host-calls/inconclusive.ts'
import type { Lookups } from './host-calls/lookups.ts'
import type { Resolver } from './host-calls/resolver.ts'
import { type Learned, type Settled, unreadOf } from './host-calls/settled.ts'
import type { Pass } from './host-calls/types.ts'
import type { FailureCause, ImageFailure } from './messages/failure.ts'
import { describeCause, describeNotFound, prependCauses } from './messages/outage.ts'

/** Why a signature or attestation did not verify, for the reader of a denial. */
export interface Reason {
  image: string
  attestor: string
  attestation?: string
  reason: string
}

/** The result of one policy for one request. */
export interface Finding extends Pick<EvaluationError, 'stage' | 'fault'> {
  prepared: PreparedPolicy
  /** `skip`, or `pass` with `exempt`, when an exception covers the whole policy. */
  status: 'pass' | 'fail' | 'error' | 'skip'
  message: string
  auditAnnotations: Readonly<Record<string, string>>
  /** The matched images without the exempt ones; empty if they could not be extracted. */
  images: readonly string[]
  /** The position of the validation that ended a ValidatingPolicy. */
  validationIndex?: number
  /** The validation that failed has no message of its own. */
  hasDefaultMessage?: true
  /** The image that failed the policy, if a single one did. */
  image?: string
  /** The policy failed because that image has no digest. */
  isUnpinned?: true
  /** The seal does not list the policy as evaluated (`onMissing: deny`). */
  isMissing?: true
  /** Names of the exceptions that exempted something or allowed values; never empty. */
  exceptions?: readonly string[]
  /** An exception covers the whole policy, so it was not evaluated. */
  exempt?: true
  /** Exempt image → name of its exception. */
  exempted?: ReadonlyMap<string, string>
  /** Why exceptions that might have applied could not be evaluated; never empty. */
  unjudged?: readonly string[]
  /** For each expired exception that would have applied, a text with its expiry; never empty. */
  ended?: readonly string[]
  /** The names of those exceptions. */
  endedExceptions?: readonly string[]
  /** The errors of outside calls that the message of an error reports. */
  causes?: readonly AdmissionError[]
  /** What is wrong with each image that contributed to the failure or error. */
  failures?: readonly ImageFailure[] | undefined
  /** Those failures in a few words. They follow the message of a failure, and replace that of an error. */
  summary?: string | undefined
  /** Set if the causes cannot be derived from `status` and `causes`. Use `listFailureCauses`. */
  failureCauses?: readonly FailureCause[] | undefined
  /** The verifications made for the images. */
  learned?: readonly Learned[]
  /** Also set on a pass, which `required` may still turn into a failure. */
  reasons: readonly Reason[]
  failedOpen?: true
  /** A MutatingPolicy has changed the object. */
  mutated?: true
  /** It would change its own result too. */
  mutatesAgain?: true
  /** How the MutatingPolicy would break a pinned image, as a phrase that follows its name. */
  breaksPin?: string
  /**
   * A warning that the MutatingPolicy has rewritten an image so that non-denying image policies no
   * longer verify it.
   */
  unverified?: string
  /** With the CRD of the object's kind, a MutatingPolicy would have got further. */
  needsDefinition?: boolean
  /** Why the failure is reported, but not denied. */
  excuse?: Excuse
}

/** Exceptions for single images, by policy. */
export type Exemptions = ReadonlyMap<PreparedPolicy, PartialExemption>

/** The policies left to evaluate, and the findings of those that need no evaluation. */
export interface Applied {
  policies: readonly PreparedPolicy[]
  exemptions: Exemptions
  findings: readonly Finding[]
}

interface ConditionOptions {
  /** Epoch milliseconds. */
  now: () => number
  /** The names of the cluster's exceptions; all when absent. */
  enabled: ReadonlySet<string> | undefined
  lookups: Lookups
}

/**
 * Evaluates match conditions and exceptions. Unmatched policies are dropped; a policy whose
 * conditions fail, or that an exception covers entirely, gets its finding at once.
 */
export function applyConditions(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  { now, enabled, lookups }: ConditionOptions,
): Applied {
  const applied: PreparedPolicy[] = []
  const exemptions = new Map<PreparedPolicy, PartialExemption>()
  const findings: Finding[] = []
  for (const prepared of policies) {
    const { exceptions, policy } = prepared
    // The exceptions of a ValidatingPolicy come before its match conditions.
    const isEarly = exceptions && !isImagePolicy(policy) && !selectsNamespace(prepared, view)
    const early = isEarly ? exceptions.about(view, now(), enabled) : undefined
    const settled = early && exemptFinding(prepared, early)
    if (settled !== undefined) {
      findings.push(settled)
      continue
    }
    const values = early?.status === 'partial' ? early : undefined
    const result = matchConditions(prepared, view, lookups(policy), values)
    if (result.status === 'matched') {
      const exemption = early ?? exceptions?.about(view, now(), enabled)
      const found = exemption && exemptFinding(prepared, exemption)
      if (found !== undefined) findings.push(found)
      else applied.push(prepared)
      if (exemption?.status === 'partial') exemptions.set(prepared, exemption)
    } else if (result.status === 'error') findings.push(errorFinding(prepared, result))
    else if (result.status === 'failed-open') {
      findings.push({
        ...finding(prepared, 'pass', result.message),
        fault: result.fault,
        failedOpen: true,
      })
    }
  }
  return { policies: applied, exemptions, findings }
}

function exemptFinding(prepared: PreparedPolicy, exemption: Exemption): Finding | undefined {
  if (exemption.status === 'error') return errorFinding(prepared, exemption)
  if (exemption.status !== 'skipped') return undefined
  const { result, message, exceptions } = exemption
  return { ...finding(prepared, result, message), exceptions, exempt: true }
}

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
  for (let round = 1; ; round++) {
    for (const prepared of policies) {
      if (findings.has(prepared)) continue
      const found = evaluateOnce(prepared, view, callCache, exemptions.get(prepared))
      if (found !== undefined) findings.set(prepared, found)
    }
    if (findings.size === policies.length || round === MAX_SETTLE_ROUNDS) break
    await resolver.settle(callCache.takePending(), callCache)
  }
  return policies.map((prepared) => {
    const found = findings.get(prepared)
    const endless = `${POLICY_ERROR}: image function calls are nested more than ${MAX_SETTLE_ROUNDS} levels deep`
    return found ?? finding(prepared, 'error', endless)
  })
}

/**
 * One evaluation, or undefined while a host call is pending.
 *
 * For a policy that more signatures can never hurt, inconclusive ones are first counted as bad, so
 * a pass is certain. Any other result stands only if it is the same with them counted as good;
 * otherwise the finding is an error.
 */
function evaluateOnce(
  prepared: PreparedPolicy,
  view: RequestView,
  callCache: CallCache,
  exemption: PartialExemption | undefined,
): Finding | undefined {
  const [without, withThem] = [createPass('low'), createPass('high')]
  const low = evaluate(prepared, view, hostOf(prepared, callCache, without), exemption)
  if (low.status === 'pending') return undefined
  const certain = () => withExceptions(toFinding(prepared, low, view, callCache), exemption)
  if (without.seen.length === 0 || low.status === 'pass') return certain()
  const high = evaluate(prepared, view, hostOf(prepared, callCache, withThem), exemption)
  if (high.status === 'pending') return undefined
  if (high.status === low.status) return certain()
  const answer = toHostError([...without.seen, ...withThem.seen])
  const message = `${POLICY_ERROR}: ${answer.message}`
  const found = failed(
    prepared,
    { status: 'error', message, fault: { kind: 'host', answer } },
    view,
    callCache,
  )
  return {
    ...found,
    images: low.status === 'fail' ? low.images : [],
    reasons: reasonsOf(found.learned ?? []),
  }
}

/** Names the exceptions that had an effect; one that matches but exempts no image is left out. */
export function withExceptions(found: Finding, exemption: PartialExemption | undefined): Finding {
  if (exemption === undefined) return found
  const exceptions = new Set([...exemption.withValues, ...(found.exempted?.values() ?? [])])
  return {
    ...found,
    ...(exceptions.size > 0 && { exceptions: [...exceptions].sort() }),
    ...(exemption.unjudged.size > 0 && { unjudged: [...exemption.unjudged] }),
  }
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
  const message = isUnverified ? found.message.replace(`${POLICY_ERROR}: `, '') : found.message
  return { ...found, message: prependCauses(outages, message), learned }
}

function hostOf({ policy }: PreparedPolicy, callCache: CallCache, pass: Pass): Host {
  return (call) => callCache.answer(policy, call, pass)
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

export function errorFinding(prepared: PreparedPolicy, error: EvaluationError): Finding {
  const causes = listHostErrors(error.fault).flatMap((each) => each.causes ?? [])
  const message = prependCauses(causes.map(describeNotFound), error.message)
  return { ...finding(prepared, 'error', message), ...error, message, causes }
}

export function finding(
  prepared: PreparedPolicy,
  status: Finding['status'],
  message: string,
): Finding {
  return { prepared, status, message, auditAnnotations: {}, images: [], reasons: [] }
}
