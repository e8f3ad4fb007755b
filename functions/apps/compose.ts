import type { createLive } from '#functions/adapters/live.ts'
import { keyRingFrom, kmsFrom, missingVariables, type Platform } from '#functions/adapters/ports.ts'
import type { Config } from '#functions/deployment/config.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import { createApp } from '#functions/door/app.ts'
import type { App } from '#functions/door/exchange.ts'
import type { Assemble, Flows } from '#functions/door/flows.ts'
import { InFlightReviews } from '#functions/door/in-flight.ts'
import { lazyEvents } from '#functions/events/lazy.ts'
import { followBundles } from '#functions/policy-bundle/follow.ts'
import type { ContextPorts } from '#shared/cluster/types.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { createIsolate } from '#shared/engine/isolate.ts'
import type { Engine } from '#shared/engine/types.ts'
import { loadChunks } from './chunks.ts'

/** Loads the registry client and verifier on first use. */
export type LiveLoader = () => Promise<{ createLive: typeof createLive }>

/** Loads them as a separate chunk. */
export const loadLive: LiveLoader = () => import('#functions/adapters/live.ts')

/**
 * Builds the app for a deployment, a platform and a set of flows. Missing variables are logged once
 * and fail only the operations that need them. The app always starts, so that it can deny.
 */
export function compose(
  deployment: Deployment,
  platform: Platform,
  flows: Flows,
  live: LiveLoader = loadLive,
): App {
  const { config } = deployment
  const { log, env } = platform
  const missing = missingVariables(config, env)
  if (missing.length > 0) log({ level: 'error', event: 'start', missingVariables: missing })
  const audited = config.clusters.flatMap(({ name, mode }) => (mode === 'audit' ? [name] : []))
  if (audited.length > 0) log({ level: 'warn', event: 'audit-mode', clusters: audited })
  const assemble = assembly(config, platform, flows, live)
  const app =
    config.policyBundle === undefined
      ? assemble(deployment)
      : followBundles({ deployment, platform, flows, assemble })
  return {
    answer: (incoming) => app.answer(incoming),
    refresh: () => app.refresh?.(),
    loadAhead: () => Promise.all([app.loadAhead?.(), loadChunks(deployment, flows, platform)]),
  }
}

/**
 * Returns an app factory. Its apps share everything that is independent of policies: connections,
 * logins, keys and queued events.
 */
function assembly(config: Config, platform: Platform, flows: Flows, live: LiveLoader): Assemble {
  const { now = Date.now, log, hash, maxBodyBytes } = platform
  const kms = kmsFrom(platform)
  const keyRing = keyRingFrom(config, platform, kms)
  const events = lazyEvents(config, platform)
  const metrics = platform.metrics === true && config.metrics !== false
  const inFlight = new InFlightReviews(now, platform.maxReviewMemoryBytes)
  // Keyed by KMS config: a policy bundle may pin other keys, and cached verdicts depend on them.
  const loaded = new WeakMap<Config['kms'], Live>()
  let context: ContextPorts | undefined
  return ({ config, policies, hash: id }) => {
    const isolate = createIsolate({
      policies,
      live: async () => {
        const known = loaded.get(config.kms)
        if (known !== undefined) return known
        const { createLive } = await live()
        // Concurrent requests share the instance that was created first.
        const made = loaded.get(config.kms) ?? createLive(config, platform, kms)
        loaded.set(config.kms, made)
        return made
      },
      context: async () => {
        const { createContextPorts } = await import('#functions/adapters/cluster-access.ts')
        context ??= createContextPorts(config, platform)
        return context
      },
      keyRing,
      outcomes: {
        onMissing: config.outcomes.onMissing,
        lifetimeMs: config.outcomes.lifetimeSeconds * 1000,
      },
      now,
    })
    const engine: Partial<Engine> = {
      ...(flows.mutate && { mutate: flows.mutate(isolate) }),
      ...(flows.validate && { validate: flows.validate(isolate) }),
    }
    const deployment = { config, policies, hash: id }
    const imageReviews = flows.imageReviews?.({ deployment, isolate, hash })
    const parts = { deployment, engine, imageReviews }
    return createApp({ ...parts, inFlight, maxBodyBytes, now, log, hash, events, metrics })
  }
}
