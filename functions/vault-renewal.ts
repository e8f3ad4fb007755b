import type { Config } from '#shared/deployment/config.ts'
import { logError } from './adapters/log.ts'
import { getFetch, type Platform } from './adapters/ports.ts'
import type { App } from './middleware/http.ts'

/** The longest that a renewal takes, milliseconds. After it, one that a runtime has dropped is begun again. */
const RENEWAL_MS = 10_000

/** Begins a renewal if one is due, and gives its end, which never rejects. */
export type Renewal = () => Promise<void> | undefined

/**
 * Keeps the token of `kms.vault.tokenEnv` from ending, if the config has one. It does not depend on
 * calls for keys, since those are cached. The code that calls Vault is loaded on first use.
 */
export function createVaultRenewal(
  { kms: { vault } }: Config,
  platform: Platform,
): Renewal | undefined {
  const tokenEnv = vault?.tokenEnv
  if (vault === undefined || tokenEnv === undefined) return undefined
  const { now = Date.now } = platform
  let dueAt = 0
  let step: ((signal: AbortSignal) => Promise<number>) | undefined
  let begun = 0
  const renew = async () => {
    const own = ++begun
    const { createRenewalStep } = await import('./adapters/kms/vault/renewal.ts')
    step ??= createRenewalStep({ ...vault, tokenEnv }, { ...platform, fetch: getFetch(platform) })
    const waitMs = await step(new AbortController().signal)
    // One that was frozen may end after its successor.
    if (own === begun) dueAt = now() + waitMs
  }
  return () => {
    if (now() < dueAt) return undefined
    dueAt = now() + RENEWAL_MS
    return renew().catch((thrown) => logError(platform.log, thrown, 'renewing the Vault token'))
  }
}

/** For runtimes without timers: any request renews the token if that is due, beside its own work. */
export function renewOnRequests(app: App, config: Config, platform: Platform): App {
  const renew = createVaultRenewal(config, platform)
  if (renew === undefined) return app
  return {
    fetch(request, bindings) {
      const renewal = renew()
      if (renewal !== undefined) bindings.waitUntil?.(renewal, RENEWAL_MS)
      return app.fetch(request, bindings)
    },
  }
}
