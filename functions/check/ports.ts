import type { Lease } from '#functions/adapters/kms/vault/login.ts'
import { getFetch, type Platform } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { Config } from '#shared/deployment/config.ts'

/**
 * A platform for one check. Whatever is made from it starts without a cache, a token or an open
 * circuit breaker, and shares none with the reviews. It logs nothing, since alarms read the log.
 */
export function openCheckPlatform(config: Config, base: Platform) {
  const { secrets: _, ...rest } = base
  const leases: Lease[] = []
  const platform = withSecrets<Platform>(config, {
    ...rest,
    log: () => undefined,
    sharesQuestions: false,
    onVaultLogin: (lease) => leases.push(lease),
  })
  /** Gives back the tokens that Vault has issued for the check. It never rejects. */
  const close = async (signal: AbortSignal) => {
    const { vault } = config.kms
    if (vault === undefined || leases.length === 0) return
    const { logOut } = await import('#functions/adapters/kms/vault/login.ts')
    const connected = { ...platform, fetch: getFetch(platform) }
    await Promise.all(leases.map((lease) => logOut(vault, lease, connected, signal)))
  }
  return { platform, close }
}
