import type { Socket } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { listen } from '#cli/common/listen.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import type { EnvVars, Platform, ServerBundles } from '#functions/adapters/ports.ts'
import { ALL_FLOWS } from '#functions/apps/all.ts'
import { compose } from '#functions/apps/compose.ts'
import { rehearse } from '#functions/apps/rehearsal.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import {
  type App,
  type BundleState,
  type Incoming,
  type Reply,
  textReply,
} from '#functions/door/exchange.ts'
import { logFault } from '#functions/door/fault.ts'
import { type NodeServer, type ServerTls, startConnectionServer } from '#functions/runtimes/node.ts'
import { BUNDLE_TICK_MS, REVIEW_HEAP_SHARE } from '#shared/limits/server.ts'
import type { LogPort } from '#shared/ports.ts'
import { type Samples, series } from './exposition.ts'
import { LogMetrics } from './metrics.ts'
import { ADDRESS_FLAGS, type ServeSettings } from './settings.ts'

/** What a process needs to answer reviews. */
export interface InstancePlan {
  deployment: Deployment
  settings: ServeSettings
  tls: ServerTls | undefined
}

/** One process that answers reviews, or several as one. */
export interface Answering {
  port: number
  useTls(tls: ServerTls): void
  samples(): Promise<Samples>
  /** Ends within the settings' bounds. False if reviews or events were cut off. */
  stop(): Promise<boolean>
}

/** One of several processes, which gets its connections from the primary. */
export interface WorkerInstance extends Omit<Answering, 'port'> {
  /** False once it is stopping and takes no more. */
  accept(socket: Socket): boolean
}

/** Answers reviews in this process. Throws `CONFIG_INVALID` if it cannot listen. */
export async function startInstance(
  plan: InstancePlan,
  env: EnvVars,
  write: LogPort,
): Promise<Answering> {
  const { host, port } = plan.settings
  const { app, run } = await prepare(plan, env, write)
  const server = await listen({ app, tls: plan.tls, host, port }, ADDRESS_FLAGS)
  return { ...run(server), port: server.port }
}

/** Answers reviews in this process, as one of several. */
export async function startWorkerInstance(
  plan: InstancePlan,
  env: EnvVars,
  write: LogPort,
  serverBundles: ServerBundles,
): Promise<WorkerInstance> {
  const { app, run } = await prepare(plan, env, write, serverBundles)
  const server = startConnectionServer({ app, tls: plan.tls })
  return { ...run(server), accept: server.accept }
}

/** Makes the app ready. `run` takes the server that it is then given to. */
async function prepare(
  { deployment, settings }: InstancePlan,
  env: EnvVars,
  write: LogPort,
  serverBundles?: ServerBundles,
) {
  const metrics = settings.metrics && new LogMetrics(deployment.config)
  const log: LogPort = (record) => {
    metrics?.count(record)
    write(record)
  }
  const maxReviewMemoryBytes = getHeapStatistics().heap_size_limit * REVIEW_HEAP_SHARE
  const front = new Front(deployment, {
    ...serverPlatform(env, log),
    maxReviewMemoryBytes,
    serverBundles,
  })
  await front.prepare()
  const run = (server: Omit<NodeServer, 'port'>): Omit<Answering, 'port'> => {
    const ticks = setInterval(() => void front.refresh(), BUNDLE_TICK_MS)
    return {
      useTls: server.useTls,
      samples: async () => ({ ...metrics?.samples(), ...front.samples(), ...processSamples() }),
      async stop() {
        front.isStopping = true
        await setTimeout(settings.shutdownDelayMs)
        clearInterval(ticks)
        const done = server.close().then(() => front.finish())
        const late = setTimeout(settings.shutdownTimeoutMs, false, { ref: false })
        if (await Promise.race([done.then(() => true), late])) return true
        log({ level: 'error', event: 'cut-off', ...front.unfinished() })
        server.hangUp()
        return false
      },
    }
  }
  return { app: front, run }
}

/** Stands before the app, for what only a server knows: whether it is ready, and what is under way. */
class Front implements App {
  isStopping = false
  readonly #deployment: Deployment
  readonly #platform: Platform
  readonly #app: App
  readonly #lastWork: (() => Promise<unknown>)[] = []
  readonly #background = new Set<Promise<void>>()
  #inFlight = 0
  #whenIdle: (() => void) | undefined
  #bundle: BundleState | undefined
  /** It stays true: if all replicas left when a bundle expires, no denial would say why. */
  #hadPolicies = false

  constructor(deployment: Deployment, platform: Platform) {
    this.#deployment = deployment
    this.#platform = { ...platform, beforeEnd: (work) => void this.#lastWork.push(work) }
    this.#app = compose(deployment, this.#platform, ALL_FLOWS)
  }

  /** Does ahead what the first review would wait for. */
  async prepare(): Promise<void> {
    await this.#app.loadAhead?.()
    const create = (...parts: [Deployment, Platform]) => compose(...parts, ALL_FLOWS)
    for (const route of ['ivpol/mutate', 'ivpol/validate'] as const) {
      await rehearse(create, route, this.#deployment, this.#platform)
    }
    await this.refresh()
  }

  async refresh(): Promise<undefined> {
    try {
      this.#bundle = await this.#app.refresh?.()
      this.#hadPolicies ||= this.#bundle?.hasPolicies ?? true
    } catch (thrown) {
      logFault(this.#platform.log, thrown, 'refreshing the policies')
    }
  }

  async answer(incoming: Incoming): Promise<Reply> {
    this.#inFlight++
    incoming.afterAnswer = this.#afterAnswer
    const reply = this.#unready(incoming) ?? (await this.#app.answer(incoming))
    if (--this.#inFlight === 0) this.#whenIdle?.()
    // Sends the caller's next review over a new connection, which leads to another replica.
    return this.isStopping
      ? { ...reply, headers: { ...reply.headers, connection: 'close' } }
      : reply
  }

  /** Waits for reviews, also those whose caller has left, and then for their events. */
  async finish(): Promise<void> {
    if (this.#inFlight > 0) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve
      })
    }
    await Promise.all(this.#background)
    await Promise.all(this.#lastWork.map((work) => work()))
  }

  unfinished(): { reviews: number; waitingFor: 'reviews' | 'events' } {
    return { reviews: this.#inFlight, waitingFor: this.#inFlight > 0 ? 'reviews' : 'events' }
  }

  samples(): Samples {
    const bundle = this.#bundle
    return {
      [series('requests_in_flight')]: this.#inFlight,
      ...(bundle && {
        [series('policy_bundle_sequence')]: bundle.sequence ?? 0,
        [series('policy_bundle_age_seconds')]: (Date.now() - bundle.confirmedAt) / 1000,
      }),
    }
  }

  readonly #afterAnswer = (work: Promise<void>): void => {
    this.#background.add(work)
    void work.then(() => this.#background.delete(work))
  }

  #unready({ method, url }: Incoming): Reply | undefined {
    if (method === 'POST' || new URL(url).pathname !== '/readyz') return undefined
    if (this.isStopping) return textReply(503, 'stopping\n')
    return this.#hadPolicies ? undefined : textReply(503, 'no policy bundle yet\n')
  }
}

function processSamples(): Samples {
  const { user, system } = process.cpuUsage()
  return {
    [series('workers')]: 1,
    [series('cpu_seconds_total')]: (user + system) / 1e6,
    [series('resident_memory_bytes')]: process.memoryUsage.rss(),
  }
}
