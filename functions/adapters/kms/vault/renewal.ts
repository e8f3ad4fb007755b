import { PERIODIC_TOKEN_ADVICE } from '#shared/deployment/logins.ts'
import { toAdmissionError } from '#shared/errors.ts'
import type { LogPort } from '#shared/ports.ts'
import type { Freezer } from '../../freezer.ts'
import { isRefusedLogin } from '../../login/codes.ts'
import { findEarlyEnd, lookUpToken, renewToken, type StoredTokenVault } from './lifetime.ts'
import type { ConnectedPlatform } from './open.ts'
import { getVaultStatus } from './request.ts'

/** The longest time between two renewals, milliseconds. A rotated token is first renewed within it. */
const MAX_INTERVAL_MS = 3_600_000

/** The wait after a failure starts at the first and doubles up to the second, milliseconds. */
const RETRY_MS = { first: 1000, last: 60_000 }

/** The wait after Vault has refused the token, milliseconds: only a person can fix that. */
const REFUSED_RETRY_MS = 300_000

/** A token is renewed when it has used this share of its time, so that two outages fit into the rest. */
const RENEW_AFTER = 1 / 3

/** So many renewals in a row that a freeze has cut short get a warning, because the token may end. */
const CUT_SHORT_UNTIL_WARNING = 3

const FROZEN =
  'the instance is frozen before Vault answers; turn on the pings, which wait for the renewal'

/** Renews the token once, logs what is wrong, and gives the milliseconds until the next time. Never rejects. */
export function createRenewalStep(
  vault: StoredTokenVault,
  platform: ConnectedPlatform & { log: LogPort; freezer?: Freezer | undefined },
): (signal: AbortSignal) => Promise<number> {
  const { now = Date.now, log, freezer } = platform
  let retryMs = 0
  let cutShort = 0
  return async (signal) => {
    const isCutShort = freezer?.watch()
    try {
      // This comes first, because Lambda may freeze the instance before a second call.
      await renewToken(vault, platform, signal).catch((thrown: unknown) => {
        if (getVaultStatus(thrown) !== 400) throw thrown
      })
      const token = await lookUpToken(vault, platform, signal)
      const end = findEarlyEnd(token, now())
      if (end !== undefined) {
        const reason = `the token in ${vault.tokenEnv} ${end.text}; ${PERIODIC_TOKEN_ADVICE}`
        log({ level: 'warn', event: 'vault-token-ends', reason })
      }
      retryMs = 0
      cutShort = 0
      const dueMs = token.isRenewable ? token.leftMs * RENEW_AFTER : MAX_INTERVAL_MS
      return Math.min(Math.max(dueMs, RETRY_MS.first), MAX_INTERVAL_MS)
    } catch (thrown) {
      const { message, transient } = toAdmissionError(thrown, 'renewing the Vault token')
      if (transient && getVaultStatus(thrown) === undefined && isCutShort?.()) {
        if (++cutShort % CUT_SHORT_UNTIL_WARNING === 0)
          log({ level: 'warn', event: 'vault-token-not-renewed', reason: FROZEN })
        return 0
      }
      log({ level: 'warn', event: 'vault-token-not-renewed', reason: message })
      retryMs = Math.min(Math.max(retryMs * 2, RETRY_MS.first), RETRY_MS.last)
      return isRefusedLogin(thrown) ? REFUSED_RETRY_MS : retryMs
    }
  }
}
