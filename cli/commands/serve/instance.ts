import type { Socket } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { listen } from '#cli/common/listen.ts'
import type { Samples } from '#cli/common/metrics/samples.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { logError } from '#functions/adapters/log.ts'
import type { EnvVars, Platform, ServerBundles } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createApp } from '#functions/app.ts'
import type { App, Bindings, Reply, RequestLike } from '#functions/middleware/http.ts'
import type { BundleState, RefreshableApp } from '#functions/policy-bundle/refresher.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { type NodeServer, type ServerTls, startConnectionServer } from '#functions/runtimes/node.ts'
import { warmUp } from '#functions/runtimes/warm-up.ts'
import { createVaultRenewal, type Renewal } from '#functions/vault-renewal.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { REVIEW_HEAP_SHARE } from '#shared/limits/server.ts'
import type { LogPort } from '#shared/ports.ts'
import { WorkerMetrics } from './metrics.ts'
import { ADDRESS_FLAGS, type ServeSettings } from './settings.ts'

/** How often the server checks whether a policy bundle or the Vault token is due, milliseconds. */
const TICK_MS = 1000

export interface InstancePlan {
  deployment: Deployment
  settings: ServeSettings
  tls: ServerTls | undefined
}

/** A running server: one process, or a pool of them. */
export interface RunningServer {
  port: number
  useTls(tls: ServerTls): void
  samples(): Promise<Samples>
  /** Shuts down within the configured timeouts. False if reviews or events were interrupted. */
  stop(): Promise<boolean>
}

/** One of several processes, which gets its connections from the primary. */
export interface WorkerInstance extends Omit<RunningServer, 'port'> {
  /** False once it is stopping and takes no more. */
  accept(socket: Socket): boolean
}

/** Serves reviews in this process. Throws `CONFIG_INVALID` if it cannot listen. */
export async function startInstance(
  plan: InstancePlan,
  env: EnvVars,
  write: LogPort,
): Promise<RunningServer> {
  const { host, port } = plan.settings
  const { app, run } = await prepare(plan, env, write)
  const server = await listen({ app, tls: plan.tls, host, port }, ADDRESS_FLAGS)
  return { ...run(server), port: server.port }
}

/** Serves reviews in this process, as one worker of a pool. */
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

/** Prepares the app. The caller passes the server that it starts for the app to `run`. */
async function prepare(
  { deployment, settings }: InstancePlan,
  env: EnvVars,
  write: LogPort,
  serverBundles?: ServerBundles,
) {
  const metrics = settings.metrics && new WorkerMetrics(deployment.config)
  const log: LogPort = (record) => {
    metrics?.count(record)
    write(record)
  }
  const maxReviewMemoryBytes = getHeapStatistics().heap_size_limit * REVIEW_HEAP_SHARE
  const app = new ServerApp(deployment, {
    ...serverPlatform(env, log),
    maxReviewMemoryBytes,
    serverBundles,
  })
  await app.prepare()
  const run = (server: Omit<NodeServer, 'port'>): Omit<RunningServer, 'port'> => {
    const ticks = setInterval(() => void app.refresh(), TICK_MS)
    return {
      useTls: server.useTls,
      samples: async () => (await metrics?.read(server.requests.size, app.bundle)) ?? [],
      async stop() {
        app.isStopping = true
        await setTimeout(settings.shutdownDelayMs)
        clearInterval(ticks)
        const done = server
          .close()
          .then(() => server.requests.drained())
          .then(() => app.flush())
        const late = setTimeout(settings.shutdownTimeoutMs, false, { ref: false })
        if (await Promise.race([done.then(() => true), late])) return true
        const reviews = server.requests.size
        const waitingFor = reviews > 0 ? 'reviews' : 'events'
        log({ level: 'error', event: 'cut-off', reviews, waitingFor })
        server.hangUp()
        return false
      },
    }
  }
  return { app, run }
}

/** Adds readiness and graceful shutdown to the app. */
class ServerApp implements App {
  isStopping = false
  bundle: BundleState | undefined
  readonly #deployment: Deployment
  readonly #platform: Platform
  readonly #app: App & Partial<RefreshableApp>
  readonly #renewVaultToken: Renewal | undefined
  readonly #lastWork: (() => Promise<unknown>)[] = []
  readonly #background = new Set<Promise<void>>()
  /** The server stays ready after the bundle expires, so that callers get a denial with a reason. */
  #hadPolicies = false

  constructor(deployment: Deployment, platform: Platform) {
    this.#deployment = deployment
    this.#platform = withSecrets<Platform>(deployment.config, {
      ...platform,
      beforeEnd: (work) => void this.#lastWork.push(work),
    })
    this.#renewVaultToken = createVaultRenewal(deployment.config, this.#platform)
    this.#app = createApp(deployment, this.#platform, ALL_PHASES)
  }

  /** Loads the code and the policies that the first review would wait for. */
  async prepare(): Promise<void> {
    await warmUp(this.#deployment, this.#platform, ALL_PHASES)
    await this.refresh()
  }

  async refresh(): Promise<void> {
    void this.#renewVaultToken?.()
    try {
      this.bundle = await this.#app.refresh?.()
      this.#hadPolicies ||= this.bundle?.hasPolicies ?? true
    } catch (thrown) {
      logError(this.#platform.log, thrown, 'refreshing the policies')
    }
  }

  async fetch(request: RequestLike, bindings: Bindings): Promise<Reply> {
    const reply = await this.#app.fetch(request, {
      waitUntil: this.#waitUntil,
      defer: this.#defer,
      notReady: this.#notReady(),
      ...bindings,
    })
    // Sends the caller's next review over a new connection, which leads to another replica.
    return this.isStopping
      ? { ...reply, headers: { ...reply.headers, connection: 'close' } }
      : reply
  }

  /** Waits for the events of finished reviews. */
  async flush(): Promise<void> {
    // The last reviews emit their events in deferred work, which runs in order.
    await new Promise<void>((resolve) => this.#defer(resolve))
    await Promise.all(this.#background)
    await Promise.all(this.#lastWork.map((work) => work()))
  }

  readonly #waitUntil = (work: Promise<void>): void => {
    this.#background.add(work)
    void work.then(() => this.#background.delete(work))
  }

  /** The work runs before Node reads the next request, so finished reviews do not pile up in memory. */
  readonly #defer = (work: () => void): void => {
    process.nextTick(() => {
      try {
        work()
      } catch (thrown) {
        logError(this.#platform.log, thrown, 'handling a request')
      }
    })
  }

  #notReady(): string | undefined {
    if (this.isStopping) return 'stopping'
    return this.#hadPolicies ? undefined : 'no policy bundle yet'
  }
}
