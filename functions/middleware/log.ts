import type { MiddlewareHandler } from 'hono'
import type { EmitEvents } from '#functions/events/emit.ts'
import { isDryRunPod } from '#shared/admission/dry-run/pod.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import {
  type ImageFault,
  isImageFault,
  type PolicyRecord,
} from '#shared/engine/messages/policy-record.ts'
import type { EngineCall, EngineDecision, ReviewPhase } from '#shared/engine/types.ts'
import type { AdmissionError } from '#shared/errors.ts'
import type { HashPort, LogPort } from '#shared/ports.ts'
import { hideCredentials } from '#shared/url-credentials.ts'
import type { DeadlineVariables } from './deadline.ts'
import { afterReply, type Env } from './http.ts'
import { embeddedMetrics } from './metrics.ts'

export interface LogOptions {
  deployment: Deployment
  /** Epoch milliseconds. */
  now: () => number
  log: LogPort
  hash: HashPort
  /** Called for every review that was read and decided. */
  events?: EmitEvents | undefined
  /** Adds embedded metrics to decision records. */
  metrics?: boolean
}

/** The result of a review, for the log and for events. */
export interface Outcome extends Partial<Pick<EngineCall, 'scope' | 'policies'>> {
  /** The hash of the cluster's policies and exceptions. */
  policySet: string
  /** For an ImageReview, the request for a Pod that stands for it. */
  request?: AdmissionRequest | undefined
  /** Only an AdmissionReview has an operation and a user. */
  operation?: string
  username?: string
  decision?: EngineDecision
  error?: AdmissionError | undefined
  /** The status of a plain-text response. */
  httpStatus?: number
}

export interface LogVariables extends DeadlineVariables {
  outcome?: Outcome
}

/** Writes one log line for each request, `refused` or `decision`, and emits a decision's events. */
export function log(options: LogOptions, phase: ReviewPhase): MiddlewareHandler<Env<LogVariables>> {
  const { now, hash, events, metrics } = options
  const deployment = options.deployment.hash.slice(0, 12)
  return async (c, next) => {
    const started = now()
    await next()
    const refused = c.get('refusal')
    if (refused !== undefined) {
      const { refusal, cluster } = refused
      const { address } = c.env
      options.log({ level: 'warn', event: 'refused', refusal, cluster, phase, address })
    }
    const outcome = c.get('outcome')
    // The app's error handler has logged a handler that threw.
    if (outcome === undefined) return
    const time = now()
    afterReply(c.env, () => {
      const cluster = c.get('cluster')
      const timeoutMs = c.get('deadline').timeMs
      const trace = traceId(c.req.header('traceparent'))
      const ms = time - started + (c.env.waitedMs ?? 0)
      options.log({
        level: outcome.error === undefined ? 'info' : 'error',
        event: 'decision',
        ...toDecisionRecord(cluster, phase, outcome, hash),
        trace,
        deployment,
        policySet: outcome.policySet,
        timeoutMs,
        ms,
        ...(metrics && embeddedMetrics(outcome, time)),
      })
      const { request, decision } = outcome
      if (events === undefined || request === undefined || decision === undefined) return
      const about = { cluster: cluster.name, phase, mode: cluster.mode, trace, time, ms }
      const leftMs = started + timeoutMs - time
      events({ deployment, request, decision, ...about }, leftMs, c.env.waitUntil)
    })
  }
}

/** The trace id of a W3C `traceparent` header, or undefined. */
function traceId(traceparent: string | undefined): string | undefined {
  return /^[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-[0-9a-f]{2}/.exec(traceparent ?? '')?.[1]
}

/**
 * The log record of one review. A user appears as a hash, which is stable within a cluster. Objects,
 * tokens and headers do not appear.
 */
export function toDecisionRecord(
  { name: cluster, mode }: Pick<ClusterConfig, 'name' | 'mode'>,
  phase: ReviewPhase,
  outcome: Outcome,
  hash: HashPort,
): Record<string, unknown> {
  const { scope, policies, request, operation, username, decision, error, httpStatus } = outcome
  return {
    cluster,
    phase,
    mode: mode === 'audit' ? mode : undefined,
    scope,
    asked: policies?.length ? policies : undefined,
    uid: request?.uid,
    operation,
    kind: request && formatKind(request.kind.group, request.kind.version, request.kind.kind),
    subResource: request?.subResource,
    namespace: request?.namespace,
    name: request?.name,
    dryRun: request?.dryRun || undefined,
    user: username === undefined ? undefined : hashUser(cluster, username, hash),
    verdict: decision === undefined ? 'unreadable' : decision.allowed ? 'allow' : 'deny',
    cause: decision && getCause(decision, outcome),
    code: decision?.status?.code ?? httpStatus,
    message: decision?.status && hideCredentials(decision.status.message),
    warnings: decision?.warnings.length || undefined,
    ...decision?.record,
    // The log gets the full message even if the response hides it.
    ...(error && { error: { code: error.code, message: error.message } }),
  }
}

const ERROR_CAUSES = ['ImageVerificationError', 'ValidationError']

/**
 * Why a request is denied, or would be outside audit mode: a policy rejected it, its image is
 * missing, refused or signed in an unsupported form, or a policy could not decide. Alarms watch the last.
 */
function getCause(
  { status, audited, record }: EngineDecision,
  { error, request }: Outcome,
): 'rejected' | ImageFault | 'inconclusive' | undefined {
  const denial = status ?? audited
  if (denial === undefined) return undefined
  if (error !== undefined) return 'inconclusive'
  // Its image is in no registry, so each `status` or `sync` would raise the alarm.
  if (request !== undefined && isDryRunPod(request)) return 'rejected'
  if (denial.code === 503) return 'inconclusive'
  const { causes = [] } = denial.details ?? {}
  const errors = causes.filter(({ reason }) => ERROR_CAUSES.includes(reason))
  if (errors.length === 0) return 'rejected'
  // The engine writes this member of a decision's record.
  const policies = (record?.policies ?? []) as readonly PolicyRecord[]
  // A cause's field is `policy` or `policy[image]`.
  const listOwn = ({ field = '' }: { field?: string }) =>
    policies.filter(({ policy }) => policy === field.split('[')[0]).map(({ cause }) => cause)
  if (causes.flatMap(listOwn).includes('rejected-by-name')) return 'rejected'
  const faults = errors.map((each) => listOwn(each).find(isImageFault))
  return (!faults.includes(undefined) && faults[0]) || 'inconclusive'
}

function formatKind(group: string, version: string, kind: string): string {
  return group === '' ? `${version}/${kind}` : `${group}/${version}/${kind}`
}

function hashUser(cluster: string, username: string, hash: HashPort): string {
  return toHex(hash.sha256(utf8(`${cluster}\n${username}`))).slice(0, 16)
}
