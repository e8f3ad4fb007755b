import type { Context, MiddlewareHandler } from 'hono'
import { appendContact } from '#shared/admission/contact.ts'
import { isDryRunPod } from '#shared/admission/dry-run/pod.ts'
import type { Phase } from '#shared/admission/response.ts'
import { parseReview, peekUid, readUid } from '#shared/admission/review.ts'
import type { AdmissionRequest, Decision } from '#shared/admission/types.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import {
  type ClusterPolicies,
  type Deployment,
  getClusterPolicies,
} from '#shared/deployment/deployment.ts'
import { createNameExpander } from '#shared/deployment/url-names.ts'
import { type EngineCall, getPinScope } from '#shared/engine/types.ts'
import { type AdmissionError, type ErrorCode, toAdmissionError } from '#shared/errors.ts'
import { type JsonValue, parseJson } from '#shared/json.ts'
import { lazy } from '#shared/lazy.ts'
import { getSignerSetting } from '#shared/policy/default-deny.ts'
import { isMutatingScope, type PolicyScope } from '#shared/policy/types.ts'
import type { HashPort } from '#shared/ports.ts'
import { type Body, readBody } from './body.ts'
import type { ConcurrencyVariables } from './concurrency.ts'
import { type ReviewContext, type ReviewVariables, respondToUid } from './decision.ts'
import type { TryLogins } from './dry-run.ts'
import { type Bindings, type Env, respond, textReply } from './http.ts'
import { admitOnTrial, isTrialCall } from './trial.ts'
import { type CalledUrl, createUrlReader } from './webhook-url.ts'

const loadDryRun = lazy(() => import('./dry-run.ts'))
const loadStaleWebhook = lazy(() => import('./stale-webhook.ts'))

export interface ReviewOptions {
  deployment: Deployment
  hash: HashPort
  maxBodyBytes: number
  tryLogins?: TryLogins
}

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
  const clusterPolicies = perCluster((cluster) => {
    const granted = getClusterPolicies(deployment, cluster, hash)
    const expand = createNameExpander(deployment, cluster, hash)
    return { granted, readUrl: createUrlReader(granted, expand) }
  })
  const { contact } = deployment.config
  return async (c, next) => {
    const parsed = parseBody(await readReviewBody(c, maxBodyBytes))
    const { granted, readUrl } = clusterPolicies(c.get('cluster'))
    // The routes match no other scope.
    const scope = c.req.param('scope') as PolicyScope
    const url = readUrl(scope, c.req.path)
    const call = engineCall(c, granted, url, contact)
    c.set('url', url)
    c.set('call', call)
    c.set('phase', phase)
    c.set('policySet', granted.policySet)
    const isStale = isStaleUrl(url, granted, c.env)
    if (!isMutatingScope(scope)) {
      const webhook = { call, url, isStale }
      c.set('onDenied', (denial) =>
        isTrialCall(webhook, deployment, c.env) ? admitOnTrial(denial) : denial,
      )
    }
    if ('request' in parsed) {
      c.set('request', parsed.request)
      if (isDryRunPod(parsed.request)) {
        const { prepareDryRunAnswer } = await loadDryRun()
        c.set('answerDryRun', await prepareDryRunAnswer(c.req.path, c.var, c.env, options))
      }
      if (isStale) {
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
    c.set('outcome', {
      scope,
      policies: url.asked,
      policySet: granted.policySet,
      httpStatus,
      error,
    })
    return respond(textReply(httpStatus, `${appendContact(error.message, contact)}\n`))
  }
}

/**
 * True if the URL is not one that these policies would be given. Clusters have stored URLs with
 * names and without hashes, and those may lack a policy. Embedded policies, which deny a stale
 * webhook, evaluate the policies that such a URL names.
 */
function isStaleUrl(
  { policies, hashes, unknown }: CalledUrl,
  { policySet }: ClusterPolicies,
  { isFallback }: Bindings,
): boolean {
  if (unknown.length > 0) return true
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
  { scope, policies, signers }: CalledUrl,
  contact: string | undefined,
): EngineCall {
  const cluster = c.get('cluster')
  const { signal, timeMs } = c.get('deadline')
  return {
    cluster: cluster.name,
    contact,
    scope,
    policies,
    signers,
    webhookSelects: cluster.api === undefined,
    pin: getPinScope(cluster),
    hasPinWorkloads: cluster.pin === 'workloads',
    pinsOldTags: cluster.replacements !== undefined,
    signal,
    timeMs,
    memory: c.get('slot'),
    granted,
    ...getSignerSetting(cluster),
    ...(exceptions && { exceptions }),
  }
}
