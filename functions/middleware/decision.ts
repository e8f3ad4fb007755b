import type { Context } from 'hono'
import { errorDecision, type Phase, toReview } from '#shared/admission/response.ts'
import type { AdmissionRequest, Decision } from '#shared/admission/types.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { type AdmissionError, toAdmissionError, toPublicError } from '#shared/errors.ts'
import { lazy } from '#shared/lazy.ts'
import { AUDIT_POLICY_SET, admitInAuditMode } from '#shared/policy/decide.ts'
import type { ConcurrencyVariables } from './concurrency.ts'
import type { AnswerDryRun } from './dry-run.ts'
import { formatResponse } from './explanation.ts'
import { type Env, jsonReply, respond } from './http.ts'
import type { LogVariables, Outcome } from './log.ts'
import type { CalledUrl } from './webhook-url.ts'

const loadStaleWebhook = lazy(() => import('./stale-webhook.ts'))

export interface ReviewVariables extends ConcurrencyVariables, LogVariables {
  /** The AdmissionReview's request. */
  request: AdmissionRequest
  /** The engine's input from the route and the cluster's config. */
  call: EngineCall
  url: CalledUrl
  policySet: string
  phase: Phase
  /** Set for the dry run with which `countersign sync` tests the webhooks. */
  answerDryRun?: AnswerDryRun
  /** Turns a denial into a warning if all of the webhook's policies are on trial. */
  onDenied?: (denial: EngineDecision) => EngineDecision
}

export type ReviewContext = Context<Env<ReviewVariables>>

/** A decision, and the error that led to it, if any. */
export interface Evaluation {
  decision: EngineDecision
  error?: AdmissionError | undefined
}

/**
 * Runs the engine within the deadline. `onError` decides if it throws, is late, or may not run:
 * past the concurrency limit, or without valid policies.
 */
export async function evaluate(
  c: ReviewContext,
  engine: (request: AdmissionRequest, call: EngineCall) => Promise<EngineDecision>,
  onError: (error: AdmissionError) => Decision,
): Promise<Evaluation> {
  try {
    const refused = c.get('slot').refused ?? c.env.refused
    if (refused !== undefined) throw refused
    return { decision: await c.get('deadline').race(engine(c.get('request'), c.get('call'))) }
  } catch (thrown) {
    const error = toAdmissionError(thrown, `evaluating the ${c.get('phase')} phase`)
    return { decision: onError(error), error }
  }
}

/** Denies an object that could not be checked. The message of an internal error is only logged. */
export function denyUnchecked(error: AdmissionError): Decision {
  return errorDecision(toPublicError(error))
}

/**
 * Reports a webhook that does not fit the policies. Where not all policies were evaluated instead,
 * `onAllowed` may turn an admission into a denial.
 */
export async function reportStaleWebhook(
  c: ReviewContext,
  decision: EngineDecision,
  onAllowed?: (message: string) => Decision,
): Promise<EngineDecision> {
  const { unknown } = c.get('url')
  const { stale } = c.get('call')
  if (stale === undefined && unknown.length === 0) return decision
  const { reportEvaluated, reportUnknownPolicies } = await loadStaleWebhook()
  return (stale ? reportEvaluated : reportUnknownPolicies)(
    decision,
    unknown,
    c.get('cluster'),
    onAllowed,
  )
}

/** Applies the cluster's audit mode and adds the policy set annotation. */
export function finalizeDecision(
  reached: EngineDecision,
  { mode }: ClusterConfig,
  policySet: string,
): EngineDecision {
  const decision = mode === 'audit' ? admitInAuditMode(reached) : reached
  const auditAnnotations = { ...decision.auditAnnotations, [AUDIT_POLICY_SET]: policySet }
  return { ...decision, auditAnnotations }
}

/** Responds with an AdmissionReview. Its status is 200 for a denial too: the API server reads no other. */
export function respondWithReview(
  c: ReviewContext,
  reached: EngineDecision,
  error: AdmissionError | undefined,
): Response {
  const decision = withDryRunAnswer(c, reached, error)
  const request = c.get('request')
  const { uid, operation, userInfo } = request
  const username = userInfo.username ?? ''
  return respondToUid(c, uid, { decision, error, request, operation, username })
}

/** The answer comes first, where no limit on warnings cuts it, and says what kept the policies from running. */
function withDryRunAnswer(c: ReviewContext, decision: EngineDecision, error?: AdmissionError) {
  const answer = c.get('answerDryRun')
  if (answer === undefined) return decision
  const unknown = c.get('call').stale ? undefined : c.get('url').unknown[0]
  const problem = error?.code ?? (unknown && `policy ${unknown} is not deployed`)
  const warnings = [...answer(problem), ...decision.warnings]
  const { status } = decision
  if (error !== undefined || status?.code !== 503) return { ...decision, warnings }
  // The dry-run Pod's registry does not exist, so its 503 is expected. It becomes a 403, because a
  // 503 would count against the API server's availability.
  return { ...decision, warnings, status: { ...status, code: 403, reason: 'Forbidden' } }
}

export function respondToUid(
  c: ReviewContext,
  uid: string,
  details: Evaluation & Pick<Outcome, 'request' | 'operation' | 'username'>,
): Response {
  const { scope, asked: policies } = c.get('url')
  const policySet = c.get('policySet')
  const reached = finalizeDecision(details.decision, c.get('cluster'), policySet)
  const decision = (!reached.allowed && c.get('onDenied')?.(reached)) || reached
  const review = toReview(uid, decision, c.get('phase'), c.get('call').contact)
  const text = formatResponse(c.req, review, decision)
  c.set('outcome', Object.assign(details, { decision, scope, policies, policySet }))
  return respond(jsonReply(text))
}
