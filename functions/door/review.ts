import {
  admitted,
  denied,
  errorDecision,
  type Phase,
  toReview,
} from '#shared/admission/response.ts'
import { parseReview, peekUid, readUid } from '#shared/admission/review.ts'
import type { AdmissionRequest, Decision } from '#shared/admission/types.ts'
import type { Engine, EngineCall, EngineDecision, ReviewPhase } from '#shared/engine/types.ts'
import { AdmissionError, type ErrorCode, publicFault, toAdmissionError } from '#shared/errors.ts'
import { type JsonValue, parseJson, stringifyJson } from '#shared/json.ts'
import { admitInAuditMode } from '#shared/policy/decide.ts'
import type { Body } from './body.ts'
import type { Deadline } from './deadline.ts'

/**
 * The audit annotation on every response: a hash prefix of the policies and exceptions in force.
 */
export const AUDIT_POLICY_SET = 'image-policy-set'
/** Audit annotation of an answer to a URL that names a policy which the cluster does not have. */
export const AUDIT_NOT_LOADED = 'image-policy-not-loaded'

/** The engine's entry point for one phase. */
export type Flow = Engine[Phase]

/** An authenticated call with its body. */
export interface Call extends Omit<EngineCall, 'signal' | 'scope' | 'policies'> {
  phase: ReviewPhase
  body: Body
  /** Hash of the policies and exceptions of this cluster. */
  policySet: string
  /** `audit`: nothing is denied. */
  mode?: 'enforce' | 'audit'
  deadline: Deadline
  /** Why the call fails without being evaluated: too many at once, or no policies to go by. */
  refused: AdmissionError | undefined
}

/** A webhook call, with the policies that its URL names. */
export interface ReviewCall extends Call, Pick<EngineCall, 'scope' | 'policies'> {
  phase: Phase
  /** The policy names that are valid for this cluster and scope. */
  known: ReadonlySet<string>
}

/** The response, plus details of the call for the log. */
export interface ReviewAnswer {
  /** 200 for every review that is answered, allowed or denied: the API server reads no other. */
  httpStatus: 200 | 400 | 413 | 415 | 429
  /** An AdmissionReview or an ImageReview, or plain text when not even a uid could be read. */
  text: string
  request?: AdmissionRequest
  decision?: EngineDecision
  error?: AdmissionError
}

/**
 * Answers one AdmissionReview. Never throws. A malformed review is denied if its uid can be found,
 * and otherwise gets a plain-text 400, 413, 415 or 429. An error outside any policy denies in the
 * validate phase, and leaves the object unchanged in the mutate phase.
 */
export async function answerReview(flow: Flow, call: ReviewCall): Promise<ReviewAnswer> {
  const read = readReview(call.body)
  if (read.status === 'refused') {
    const { uid, error } = read
    // A review that finds no room is not malformed, and is answered like one past the concurrency limit.
    const isPassed = call.phase === 'mutate' && error.code === 'TOO_MANY_REVIEWS'
    const decision = isPassed ? unchanged(error) : errorDecision(error)
    if (uid !== undefined) return reviewAnswer(uid, decision, call, { error })
    return { httpStatus: TEXT_STATUS[error.code] ?? 400, text: `${error.message}\n`, error }
  }
  const { request } = read
  const { decision, error } = await decide(flow, request, call)
  const checked = withUnknownNames(decision, call)
  return reviewAnswer(request.uid, checked, call, { request, ...(error && { error }) })
}

const TEXT_STATUS: Partial<Record<ErrorCode, 413 | 415 | 429>> = {
  TOO_MANY_REVIEWS: 429,
  REQUEST_TOO_LARGE: 413,
  CONTENT_TYPE_UNSUPPORTED: 415,
}

type ReadReview =
  | { status: 'read'; request: AdmissionRequest }
  | { status: 'refused'; error: AdmissionError; uid: string | undefined }

function readReview(body: Body): ReadReview {
  if (body.status === 'refused') {
    return { status: 'refused', error: body.error, uid: peekUid(body.head) }
  }
  let value: JsonValue | undefined
  try {
    value = parseJson(body.text)
    return { status: 'read', request: parseReview(value) }
  } catch (thrown) {
    const error = toAdmissionError(thrown, 'reading the AdmissionReview')
    const uid = value === undefined ? peekUid(body.text) : readUid(value)
    return { status: 'refused', error, uid }
  }
}

/**
 * Warns if the URL names policies that the cluster does not have, and denies in the validate phase,
 * because the operator relies on them. Kyverno ignores such names and admits.
 */
function withUnknownNames(
  decision: EngineDecision,
  { phase, policies, known }: ReviewCall,
): EngineDecision {
  const names = policies.filter((name) => !known.has(name))
  if (names.length === 0) return decision
  const listed = names.slice(0, 5).map((name) => JSON.stringify(name.slice(0, 100)))
  const list = listed.join(', ') + (names.length > 5 ? ` and ${names.length - 5} more` : '')
  const text = `not evaluated: the webhook URL names ${list}, but this cluster has no such policy loaded: an operator has to deploy it, or apply \`countersign webhooks\` without it`
  return {
    ...decision,
    ...(phase === 'validate' && decision.allowed ? denialOf(text) : {}),
    warnings: [...decision.warnings, text],
    auditAnnotations: { ...decision.auditAnnotations, [AUDIT_NOT_LOADED]: text },
    record: { ...decision.record, notLoaded: list },
  }
}

function denialOf(text: string): Partial<Decision> {
  const { allowed, status } = denied(text)
  return { allowed, ...(status && { status }) }
}

async function decide(
  flow: Flow,
  request: AdmissionRequest,
  asked: ReviewCall,
): Promise<{ decision: EngineDecision; error?: AdmissionError }> {
  const { phase, deadline, cluster, scope, policies, granted, exceptions, refused } = asked
  const { signal, timeMs } = deadline
  const call: EngineCall = {
    cluster,
    scope,
    policies,
    webhookSelects: asked.webhookSelects === true,
    pin: asked.pin,
    signal,
    timeMs,
    ...(granted && { granted }),
    ...(exceptions && { exceptions }),
  }
  try {
    if (refused !== undefined) throw refused
    // Turns a synchronous throw into a rejection.
    const work = (async () => flow(request, call))()
    return { decision: await deadline.race(work, throwDeadlineExceeded) }
  } catch (thrown) {
    const error = toAdmissionError(thrown, `evaluating the ${phase} phase`)
    return { decision: phase === 'validate' ? refusal(error) : unchanged(error), error }
  }
}

/** Throws `DEADLINE_EXCEEDED`. */
export function throwDeadlineExceeded(): never {
  throw new AdmissionError('DEADLINE_EXCEEDED', 'no verdict within the time the API server gave')
}

/** Denies an object that could not be checked. An internal fault's message is only logged. */
export function refusal(error: AdmissionError): Decision {
  return errorDecision(publicFault(error))
}

/** Mutate decides nothing: without a patch the validate phase finds no seal and verifies for itself. */
function unchanged(error: AdmissionError): Decision {
  return admitted({
    warnings: ['images were not pinned: the mutate phase did not finish'],
    auditAnnotations: { 'mutate-error': error.code },
    record: { error: error.code },
  })
}

/** Applies the cluster's audit mode and adds the policy set annotation. */
export function finalDecision(
  reached: EngineDecision,
  { policySet, mode }: { policySet: string; mode: Call['mode'] | undefined },
): EngineDecision {
  const decision = mode === 'audit' ? admitInAuditMode(reached) : reached
  const auditAnnotations = { ...decision.auditAnnotations, [AUDIT_POLICY_SET]: policySet }
  return { ...decision, auditAnnotations }
}

function reviewAnswer(
  uid: string,
  reached: EngineDecision,
  { phase, policySet, mode }: ReviewCall,
  about: { request?: AdmissionRequest; error?: AdmissionError },
): ReviewAnswer {
  const decision = finalDecision(reached, { policySet, mode })
  // The result of toReview is JSON by construction; interfaces just have no index signature.
  const review = toReview(uid, decision, phase) as unknown as JsonValue
  return { httpStatus: 200, text: stringifyJson(review), decision, ...about }
}
