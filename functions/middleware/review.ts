import type { Context, MiddlewareHandler } from 'hono'
import { isProbe } from '#shared/admission/probe.ts'
import { errorDecision, type Phase, toReview } from '#shared/admission/response.ts'
import { parseReview, peekUid, readUid } from '#shared/admission/review.ts'
import type { AdmissionRequest, Decision } from '#shared/admission/types.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import {
  type ClusterPolicies,
  type Deployment,
  getClusterPolicies,
} from '#shared/deployment/deployment.ts'
import { type EngineCall, type EngineDecision, getPinScope } from '#shared/engine/types.ts'
import {
  type AdmissionError,
  type ErrorCode,
  toAdmissionError,
  toPublicError,
} from '#shared/errors.ts'
import { type JsonValue, parseJson } from '#shared/json.ts'
import { lazy } from '#shared/lazy.ts'
import { AUDIT_POLICY_SET, admitInAuditMode } from '#shared/policy/decide.ts'
import { type PolicyScope, URL_HASH_SUFFIX } from '#shared/policy/types.ts'
import type { HashPort } from '#shared/ports.ts'
import { type Body, readBody } from './body.ts'
import type { ConcurrencyVariables } from './concurrency.ts'
import { formatResponse } from './explanation.ts'
import { type Bindings, type Env, jsonReply, respond, textReply } from './http.ts'
import type { LogVariables, Outcome } from './log.ts'
import type { AnswerProbe, TryLogins } from './probe.ts'
import type { StaleUrl } from './stale-webhook.ts'

const loadProbe = lazy(() => import('./probe.ts'))
const loadStaleWebhook = lazy(() => import('./stale-webhook.ts'))

export interface ReviewOptions {
  deployment: Deployment
  hash: HashPort
  maxBodyBytes: number
  tryLogins?: TryLogins
}

export interface ReviewVariables extends ConcurrencyVariables, LogVariables {
  /** The AdmissionReview's request. */
  request: AdmissionRequest
  /** The engine's input from the route and the cluster's config. */
  call: EngineCall
  /** The names in the URL that are not among the cluster's policies. */
  unknownPolicies: readonly string[]
  policySet: string
  phase: Phase
  /** Set for the dry run with which `countersign sync` tests the webhooks. */
  answerProbe?: AnswerProbe
}

export type ReviewContext = Context<Env<ReviewVariables>>

/** The status of a review whose uid cannot be read; 400 for any other error. */
const TEXT_STATUS: Partial<Record<ErrorCode, number>> = {
  TOO_MANY_REVIEWS: 429,
  REQUEST_TOO_LARGE: 413,
  CONTENT_TYPE_UNSUPPORTED: 415,
}

/**
 * Reads the AdmissionReview and looks up the policies that the URL names. A review that cannot be
 * read gets the decision of `onUnreadable` if its uid can be found, and a plain-text error otherwise.
 */
export function review(
  options: ReviewOptions,
  phase: Phase,
  onUnreadable: (error: AdmissionError, c: ReviewContext) => Decision | Promise<Decision>,
): MiddlewareHandler<Env<ReviewVariables>> {
  const { deployment, hash, maxBodyBytes } = options
  const clusterPolicies = perCluster((cluster) => getClusterPolicies(deployment, cluster, hash))
  const evaluatesStale = deployment.config.staleWebhooks === 'evaluate'
  return async (c, next) => {
    const parsed = parseBody(await readReviewBody(c, maxBodyBytes))
    const granted = clusterPolicies(c.get('cluster'))
    const { policies, hashes } = parseWebhookPath(c.req.path)
    const call = engineCall(c, granted, policies)
    const { scope } = call
    c.set('call', call)
    c.set('phase', phase)
    c.set('policySet', granted.policySet)
    if ('request' in parsed) {
      c.set('request', parsed.request)
      if (isProbe(parsed.request)) {
        const { prepareProbeAnswer } = await loadProbe()
        c.set('answerProbe', await prepareProbeAnswer(c.req.path, c.var, c.env, options))
      }
      const unknown = policies.filter((name) => !granted.names[scope].has(name))
      c.set('unknownPolicies', unknown)
      const url = { scope, policies, hashes, hasUnknownPolicies: unknown.length > 0 }
      if (evaluatesStale && isStale(url, granted, c.env)) {
        const { readStaleUrl, refuseFallback } = await loadStaleWebhook()
        call.stale = readStaleUrl(url, deployment, granted, hash)
        if (c.env.isFallback) c.env.refused ??= refuseFallback()
      }
      return next()
    }
    const { uid, error } = parsed
    if (uid !== undefined)
      return respondToUid(c, uid, { decision: await onUnreadable(error, c), error })
    const httpStatus = TEXT_STATUS[error.code] ?? 400
    c.set('outcome', { scope, policies, policySet: granted.policySet, httpStatus, error })
    return respond(textReply(httpStatus, `${error.message}\n`))
  }
}

/**
 * True if the URL is not one that these policies would be given. A URL with names and without hashes
 * is from before `evaluate`, and may lack a policy. Embedded policies, which deny a stale webhook,
 * answer it as they did then.
 */
function isStale(
  { policies, hashes, hasUnknownPolicies }: StaleUrl,
  { policySet }: ClusterPolicies,
  { isFallback }: Bindings,
): boolean {
  if (hasUnknownPolicies) return true
  return hashes === undefined
    ? policies.length > 0 && !isFallback
    : !hashes.startsWith(`${policySet}-`)
}

/** Caches a value for each cluster of the config. */
export function perCluster<T>(
  compute: (cluster: ClusterConfig) => T,
): (cluster: ClusterConfig) => T {
  const cache = new Map<ClusterConfig, T>()
  return (cluster) => {
    const value = cache.get(cluster) ?? compute(cluster)
    cache.set(cluster, value)
    return value
  }
}

/** Reads the body within the cluster's size limit, the deadline and the instance's memory. */
export function readReviewBody<Variables extends ConcurrencyVariables>(
  c: Context<Env<Variables>>,
  maxBodyBytes: number,
): Promise<Body> {
  const limit = Math.min(maxBodyBytes, c.get('cluster').limits?.bodyBytes ?? maxBodyBytes)
  const sent = { type: c.req.header('content-type'), body: c.env.body }
  return readBody(sent, limit, c.get('deadline').signal, c.get('slot'))
}

function parseBody(
  body: Body,
): { request: AdmissionRequest } | { error: AdmissionError; uid: string | undefined } {
  if (body.status === 'refused') return { error: body.error, uid: peekUid(body.head) }
  let value: JsonValue | undefined
  try {
    value = parseJson(body.text)
    return { request: parseReview(value) }
  } catch (thrown) {
    const error = toAdmissionError(thrown, 'reading the AdmissionReview')
    return { error, uid: value === undefined ? peekUid(body.text) : readUid(value) }
  }
}

function engineCall(
  c: ReviewContext,
  { granted, exceptions }: ClusterPolicies,
  policies: readonly string[],
): EngineCall {
  const cluster = c.get('cluster')
  const { signal, timeMs } = c.get('deadline')
  return {
    cluster: cluster.name,
    // The routes match no other scope.
    scope: c.req.param('scope') as PolicyScope,
    policies,
    webhookSelects: cluster.api === undefined,
    pin: getPinScope(cluster),
    signal,
    timeMs,
    memory: c.get('slot'),
    granted,
    ...(exceptions && { exceptions }),
  }
}

/**
 * The policy names in `/v1/<cluster>/<token>/<scope>/<phase>/<policy>…`, ignoring empty segments. A
 * path without names selects every policy. In Kyverno a trailing slash would select none and admit
 * everything. The last segment may hold the hashes instead.
 */
export function parseWebhookPath(path: string): { policies: string[]; hashes: string | undefined } {
  const policies = path
    .split('/')
    .slice(6)
    .filter((segment) => segment !== '')
    .map(decodeSegment)
  const hashes = policies.at(-1)?.endsWith(URL_HASH_SUFFIX) ? policies.pop() : undefined
  return { policies, hashes }
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    // No policy is named like this, so it is reported as not loaded.
    return segment
  }
}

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
  const unknown = c.get('unknownPolicies')
  const { stale } = c.get('call')
  if (stale === undefined && unknown.length === 0) return decision
  const { reportEvaluated, reportUnknownPolicies } = await loadStaleWebhook()
  return stale
    ? reportEvaluated(decision, unknown)
    : reportUnknownPolicies(decision, unknown, onAllowed)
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
  const decision = withProbeAnswer(c, reached, error)
  const request = c.get('request')
  const { uid, operation, userInfo } = request
  const username = userInfo.username ?? ''
  return respondToUid(c, uid, { decision, error, request, operation, username })
}

/** The answer comes first, where no limit on warnings cuts it, and says what kept the policies from running. */
function withProbeAnswer(c: ReviewContext, decision: EngineDecision, error?: AdmissionError) {
  const answer = c.get('answerProbe')
  if (answer === undefined) return decision
  const unknown = c.get('call').stale ? undefined : c.get('unknownPolicies')[0]
  const problem = error?.code ?? (unknown && `policy ${unknown} is not deployed`)
  return { ...decision, warnings: [...answer(problem), ...decision.warnings] }
}

function respondToUid(
  c: ReviewContext,
  uid: string,
  details: Evaluation & Pick<Outcome, 'request' | 'operation' | 'username'>,
): Response {
  const { scope, policies } = c.get('call')
  const policySet = c.get('policySet')
  const decision = finalizeDecision(details.decision, c.get('cluster'), policySet)
  const text = formatResponse(c.req, toReview(uid, decision, c.get('phase')), decision)
  c.set('outcome', Object.assign(details, { decision, scope, policies, policySet }))
  return respond(jsonReply(text))
}
