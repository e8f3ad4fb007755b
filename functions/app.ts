import { Hono } from 'hono/tiny'
import type { ContextPorts } from '#shared/cluster/types.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { createInstanceState, type InstanceState } from '#shared/engine/instance.ts'
import type { ReviewPhase } from '#shared/engine/types.ts'
import type { openLive } from './adapters/live.ts'
import { logError } from './adapters/log.ts'
import { createKms, findMissingVariables, loadKeyRing, type Platform } from './adapters/ports.ts'
import { withSecrets } from './adapters/variables.ts'
import { createLazyEvents } from './events/lazy.ts'
import type { AuthenticateOptions } from './middleware/authenticate.ts'
import type { CheckOptions } from './middleware/check.ts'
import { type ConcurrencyOptions, InFlightReviews } from './middleware/concurrency.ts'
import type { DeadlineOptions } from './middleware/deadline.ts'
import type { TryLogins } from './middleware/dry-run.ts'
import {
  type App,
  type Env,
  INTERNAL_ERROR,
  NOT_FOUND,
  respond,
  textReply,
  toApp,
} from './middleware/http.ts'
import type { LogOptions } from './middleware/log.ts'
import type { ReviewOptions } from './middleware/review.ts'
import type { FollowOptions, RefreshableApp } from './policy-bundle/refresher.ts'

/** The dependencies of the middleware and the engine, for one set of policies. */
export interface Services
  extends AuthenticateOptions,
    DeadlineOptions,
    ConcurrencyOptions,
    ReviewOptions,
    CheckOptions,
    LogOptions {
  instance: InstanceState
}

/** The Hono apps to mount, by phase. The code of an omitted one stays out of the function bundle. */
export type Phases = { [Phase in ReviewPhase]?: (services: Services) => Hono<Env> }

/** Mounts the apps of these phases beside the health checks. */
export function mountPhases(services: Services, phases: Phases): App {
  const app = new Hono<Env>()
  app.get('/livez', () => respond(textReply(200, 'ok\n')))
  app.get('/readyz', ({ env: { notReady } }) =>
    respond(notReady === undefined ? textReply(200, 'ok\n') : textReply(503, `${notReady}\n`)),
  )
  for (const create of Object.values(phases)) app.route('/', create(services))
  app.notFound(() => respond(NOT_FOUND))
  app.onError((error, c) => {
    // Hono would merge a reply that the handler has already returned into a `Response`.
    c.res = undefined
    logError(services.log, error, 'handling a request')
    return respond(INTERNAL_ERROR)
  })
  return { ...toApp(app), getInstance: () => services.instance }
}

/** Loads the registry client and verifier on first use. */
export type LiveLoader = () => Promise<{ openLive: typeof openLive }>

/**
 * Creates the app that a runtime serves. Missing variables are logged once and fail only the
 * operations that need them. The app always starts, so that it can deny.
 */
export function createApp(
  deployment: Deployment,
  runtime: Platform,
  phases: Phases,
  live: LiveLoader = () => import('./adapters/live.ts'),
): App & Partial<RefreshableApp> {
  const { config } = deployment
  const platform = withSecrets(config, runtime)
  const { log, env } = platform
  const missing = findMissingVariables(config, env, {
    seals: 'mutate' in phases || 'validate' in phases,
  })
  if (missing.length > 0) log({ level: 'error', event: 'start', missingVariables: missing })
  const audited = config.clusters.flatMap(({ name, mode }) => (mode === 'audit' ? [name] : []))
  if (audited.length > 0) log({ level: 'warn', event: 'audit-mode', clusters: audited })
  const createServices = servicesFactory(config, platform, live)
  const build = (current: Deployment) => mountPhases(createServices(current), phases)
  if (config.policyBundle === undefined) return build(deployment)
  return followBundles({ deployment, platform, phases: Object.keys(phases), build })
}

/**
 * The services of successive policy bundles share everything that is independent of policies:
 * connections, credentials, keys and queued events.
 */
function servicesFactory(config: Config, platform: Platform, live: LiveLoader) {
  const { now = Date.now, log, hash, maxBodyBytes } = platform
  const kms = createKms(platform)
  const keyRing = loadKeyRing(config, platform, kms)
  const events = createLazyEvents(config, platform)
  const metrics = platform.metrics === true && config.metrics !== false
  const inFlight = new InFlightReviews(now, platform.maxReviewMemoryBytes, log)
  // Keyed by KMS config: a policy bundle may pin other keys, and cached verdicts depend on them.
  const loaded = new WeakMap<Config['kms'], Live>()
  // The registry client outlasts a policy bundle, so it asks for the policies that last needed it.
  let current: Deployment
  let context: ContextPorts | undefined
  const tryLogins: TryLogins = async (cluster, signal, timeoutMs) =>
    (await import('./adapters/try-logins.ts')).tryLogins(config, cluster, {
      platform,
      signal,
      timeoutMs,
    })
  const checks = {
    platform,
    debts: new Map<string, number>(),
    openLive: async (...call: Parameters<typeof openLive>) => (await live()).openLive(...call),
  }
  return (deployment: Deployment): Services => {
    const { config } = deployment
    const instance = createInstanceState({
      policies: deployment.index ?? deployment.policies,
      live: async () => {
        current = deployment
        const known = loaded.get(config.kms)
        if (known !== undefined) return known
        const { openLive } = await live()
        const own = await openLive(config, platform, kms, () => current)
        // Concurrent requests share the instance that was created first.
        const made = loaded.get(config.kms) ?? own
        loaded.set(config.kms, made)
        return made
      },
      context: async () => {
        const { createContextPorts } = await import('./adapters/cluster-access.ts')
        context ??= createContextPorts(config, platform)
        return context
      },
      keyRing,
      skipsAttestors: true,
      outcomes: {
        onMissing: config.outcomes.onMissing,
        lifetimeMs: config.outcomes.lifetimeSeconds * 1000,
      },
      now,
    })
    return {
      deployment,
      instance,
      inFlight,
      maxBodyBytes,
      now,
      log,
      hash,
      events,
      metrics,
      tryLogins,
      answerCheck: async (...call) =>
        (await import('./check/answer.ts')).answerCheck(...call, { ...checks, deployment }),
    }
  }
}

/**
 * The app for a config with `policyBundle`. Each request is handled, start to finish, with the
 * policies that are current when it arrives.
 */
function followBundles(options: FollowOptions): RefreshableApp {
  // The refresher is created on first use, because it counts the age of its policies from then, and a
  // provisioned function may start hours before its first request.
  let refresher: RefreshableApp | undefined
  const load = async () => {
    const { createRefresher } = await import('./policy-bundle/refresher.ts')
    refresher ??= createRefresher(options)
    return refresher
  }
  return {
    refresh: async () => (await load()).refresh(),
    refreshAhead: async (signal) => (await load()).refreshAhead(signal),
    getInstance: () => refresher?.getInstance?.(),
    async fetch(request, bindings) {
      try {
        return await (refresher ?? (await load())).fetch(request, bindings)
      } catch (thrown) {
        logError(options.platform.log, thrown, 'handling a request')
        return INTERNAL_ERROR
      }
    },
  }
}
