import type { ClusterConfig } from '#functions/deployment/config.ts'
import {
  type ClusterPolicies,
  type Deployment,
  policiesOf,
} from '#functions/deployment/deployment.ts'
import type { EmitEvents } from '#functions/events/types.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { Engine, EngineCall } from '#shared/engine/types.ts'
import { pinScopeOf } from '#shared/engine/types.ts'
import { DEADLINE_RESERVE_MS } from '#shared/limits/review.ts'
import type { HashPort, LogPort } from '#shared/ports.ts'
import { createAuthenticator } from './auth.ts'
import { readBody } from './body.ts'
import { type Deadline, type Schedule, schedule, startDeadline, timeLeftMs } from './deadline.ts'
import { type App, faultReply, type Incoming, type Reply, textReply } from './exchange.ts'
import { InFlightReviews, type ReviewSlot } from './in-flight.ts'
import { decisionRecord, traceId } from './log.ts'
import { embeddedMetrics } from './metrics.ts'
import { namedPolicies } from './named-policies.ts'
import { answerReview, type Call, type Flow, type ReviewAnswer, type ReviewCall } from './review.ts'
import { type Found, Routes, timeoutOf } from './routes.ts'

export interface AppOptions {
  deployment: Deployment
  /** The flows this app answers for; a route exists for each of them. */
  engine: Partial<Engine>
  /** Loads the image review handler. Without it the app has no such route. */
  imageReviews?: (() => Promise<ImageReviews>) | undefined
  maxBodyBytes: number
  /** Epoch milliseconds. */
  now: () => number
  log: LogPort
  hash: HashPort
  /** Called for every answered review. */
  events?: EmitEvents | undefined
  /** The in-flight counter, when it is shared with other apps. */
  inFlight?: InFlightReviews
  /** Adds embedded metrics to decision log records. */
  metrics?: boolean
  /** The platform's timer when absent. */
  schedule?: Schedule
}

type Scope = EngineCall['scope']
/** A route's phase and its handler. */
type Route =
  | { phase: Phase; scope: Scope; flow: Flow }
  | { phase: 'image-review'; load: () => Promise<ImageReviews> }

/** Answers ImageReviews, for every cluster that asks for them. */
export interface ImageReviews {
  policiesOf(cluster: ClusterConfig): Pick<Call, 'granted' | 'exceptions' | 'policySet'>
  /** Never throws. */
  answer(call: Call): Promise<ReviewAnswer>
}

/** A call as it is logged. */
type AnsweredCall = Call & Partial<Pick<ReviewCall, 'scope' | 'policies'>>

/**
 * The HTTP side of all functions: tenants, limits, deadline, one log line per call. Routes are
 * `/livez`, `/readyz` and, under `/v1/<cluster>/<token>`, `/<ivpol|nivpol>/<phase>/<policy>…` and
 * `/image-review`. Failed authentication and unknown paths get the same empty 404.
 */
export function createApp(options: AppOptions): App {
  const routes = routesOf(options)
  const handler = new ReviewHandler(options)
  return {
    async answer(incoming) {
      try {
        const found = routes.find(incoming)
        if (found === undefined) return NOT_FOUND
        const { route } = found
        if (route === 'health') return textReply(200, 'ok\n')
        return await handler.answer(incoming, { ...found, route })
      } catch (thrown) {
        return faultReply(thrown, options.log)
      }
    },
  }
}

function routesOf({ engine, imageReviews: load }: AppOptions): Routes<Route | 'health'> {
  const routes = new Routes<Route | 'health'>()
  routes.add('GET', '/livez', 'health')
  routes.add('GET', '/readyz', 'health')
  for (const phase of ['mutate', 'validate'] as const) {
    const flow = engine[phase]
    if (flow === undefined) continue
    for (const scope of ['ivpol', 'nivpol'] as const) {
      routes.add('POST', `/v1/:cluster/:token/${scope}/${phase}/*`, { phase, scope, flow })
    }
  }
  if (load !== undefined) {
    routes.add('POST', '/v1/:cluster/:token/image-review', { phase: 'image-review', load })
  }
  return routes
}

const NOT_FOUND: Reply = { status: 404, headers: {}, body: '' }
const JSON_HEADERS = { 'content-type': 'application/json' }

/** A call's start and end in epoch milliseconds, its time budget, and its trace id. */
interface CallTiming {
  started: number
  ended: number
  timeoutMs: number
  trace: string | undefined
}

/** Handles the review routes of one app. Holds no per-call state. */
class ReviewHandler {
  readonly #options: AppOptions
  readonly #authenticate: ReturnType<typeof createAuthenticator>
  readonly #policies = new Map<ClusterConfig, ClusterPolicies>()
  readonly #inFlight: InFlightReviews

  constructor(options: AppOptions) {
    this.#options = options
    this.#inFlight = options.inFlight ?? new InFlightReviews(options.now)
    this.#authenticate = createAuthenticator(
      options.deployment.config.clusters,
      options.now,
      options.hash,
    )
  }

  async answer(incoming: Incoming, found: Found<Route>): Promise<Reply> {
    const { phase } = found.route
    const { now } = this.#options
    const { waitedMs } = incoming
    const started = now() - (waitedMs ?? 0)
    const access = await this.#authenticate({
      cluster: found.param('cluster'),
      token: found.param('token'),
      authorization: incoming.header('authorization'),
      address: incoming.address,
      certificate: incoming.certificate,
    })
    const isOff =
      phase === 'image-review' &&
      access.status === 'granted' &&
      access.cluster.imageReview === undefined
    if (access.status === 'refused' || isOff) {
      this.#options.log({
        level: 'warn',
        event: 'refused',
        refusal: access.status === 'refused' ? access.refusal : phase,
        cluster: access.status === 'refused' ? access.cluster : access.cluster.name,
        phase,
        address: incoming.address,
      })
      return NOT_FOUND
    }
    const { timeouts }: { timeouts: Readonly<Record<string, number | undefined>> } = access.cluster
    const timeoutMs = timeLeftMs({
      timeout: timeoutOf(incoming),
      configuredSeconds: timeouts[`${phase}Seconds`],
      remainingMs: incoming.remainingMs?.(),
      waitedMs,
    })
    const deadline = startDeadline(timeoutMs, this.#options.schedule ?? schedule)
    const endsAt = now() + timeoutMs + DEADLINE_RESERVE_MS
    const slot = this.#inFlight.enter(access.cluster, endsAt)
    try {
      const { call, answer } = await this.#answerCall(
        incoming,
        found,
        access.cluster,
        deadline,
        slot,
      )
      const trace = traceId(incoming.header('traceparent'))
      const timing: CallTiming = { started, ended: now(), timeoutMs, trace }
      this.#log(call, answer, timing)
      this.#emit(incoming, call, answer, timing)
      const { httpStatus: status, text } = answer
      return status === 200
        ? { status, headers: JSON_HEADERS, body: text }
        : textReply(status, text)
    } finally {
      slot.release()
      deadline.stop()
    }
  }

  #log(
    call: AnsweredCall,
    answer: ReviewAnswer,
    { started, ended, timeoutMs, trace }: CallTiming,
  ): void {
    const { log, hash, deployment, metrics } = this.#options
    log({
      level: answer.error === undefined ? 'info' : 'error',
      event: 'decision',
      ...decisionRecord(call, answer, hash),
      trace,
      deployment: deployment.hash.slice(0, 12),
      policySet: call.policySet,
      timeoutMs,
      ms: ended - started,
      ...(metrics && embeddedMetrics(answer, ended)),
    })
  }

  #emit(
    incoming: Incoming,
    { cluster, phase, mode }: Call,
    { request, decision }: ReviewAnswer,
    { started, ended, timeoutMs, trace }: CallTiming,
  ): void {
    const { events, deployment } = this.#options
    if (events === undefined || request === undefined || decision === undefined) return
    const ms = ended - started
    const about = { cluster, phase, mode, trace, time: ended, ms }
    const hash = deployment.hash.slice(0, 12)
    events({ ...about, deployment: hash, request, decision }, timeoutMs - ms, incoming.afterAnswer)
  }

  async #answerCall(
    incoming: Incoming,
    { route, path }: Found<Route>,
    cluster: ClusterConfig,
    deadline: Deadline,
    slot: ReviewSlot,
  ): Promise<{ call: AnsweredCall; answer: ReviewAnswer }> {
    const { maxBodyBytes } = this.#options
    const most = Math.min(maxBodyBytes, cluster.limits?.bodyBytes ?? maxBodyBytes)
    const every = {
      cluster: cluster.name,
      ...(cluster.mode && { mode: cluster.mode }),
      body: await readBody(incoming, most, deadline.signal, slot),
      deadline,
      refused: slot.refused ?? incoming.refused,
    }
    if (route.phase === 'image-review') {
      const reviews = await route.load()
      const call: Call = { ...every, phase: route.phase, ...reviews.policiesOf(cluster) }
      return { call, answer: await reviews.answer(call) }
    }
    const { phase, scope, flow } = route
    const { names, ...granted } = this.#policiesOf(cluster)
    const policies = namedPolicies(path)
    const named = { policies, known: names[scope], webhookSelects: cluster.api === undefined }
    const call: ReviewCall = {
      ...every,
      phase,
      scope,
      pin: pinScopeOf(cluster),
      ...named,
      ...granted,
    }
    return { call, answer: await answerReview(flow, call) }
  }

  #policiesOf(cluster: ClusterConfig): ClusterPolicies {
    const { deployment, hash } = this.#options
    const known = this.#policies.get(cluster) ?? policiesOf(deployment, cluster, hash)
    this.#policies.set(cluster, known)
    return known
  }
}
