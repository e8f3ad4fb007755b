import { LOGIN_NOTICE_MS } from '#shared/admission/dry-run/logins.ts'
import type { VaultConfig } from '#shared/deployment/config.ts'
import { getOwn, type JsonObject } from '#shared/json.ts'
import { type ConnectedPlatform, useStoredToken } from './open.ts'
import { callVault, VaultResponseError } from './request.ts'

/** What Vault says about a token. */
export interface TokenLifetime {
  /** Without a renewal. Infinite for a token that never ends. */
  leftMs: number
  /** What a renewal restores `leftMs` to, if Vault shows the token as periodic. */
  periodMs: number | undefined
  isRenewable: boolean
  /** The end that the token was given at its creation and that no renewal moves, epoch milliseconds. */
  limitAt: number
}

export type StoredTokenVault = VaultConfig & { tokenEnv: string }

/** Throws as `callVault` and `readVariable` do. */
export function lookUpToken(
  vault: StoredTokenVault,
  platform: ConnectedPlatform,
  signal: AbortSignal,
): Promise<TokenLifetime> {
  return callSelf('lookup', toLifetime, { vault, platform, signal })
}

/** Throws as `callVault` and `readVariable` do. Vault answers 400 if the token is not renewable. */
export function renewToken(
  vault: StoredTokenVault,
  platform: ConnectedPlatform,
  signal: AbortSignal,
): Promise<void> {
  return callSelf('renew', () => undefined, { vault, platform, signal })
}

/** Says when and why the token may expire within a week although it is renewed, if it may. */
export function findEarlyEnd(
  token: TokenLifetime,
  now: number,
): { at: number; text: string } | undefined {
  const { leftMs, periodMs, isRenewable, limitAt } = token
  const format = (time: number) => `${new Date(time).toISOString().slice(0, 16)}Z`
  if (limitAt - now < LOGIN_NOTICE_MS && isRenewable)
    return { at: limitAt, text: `expires by ${format(limitAt)}, its explicit maximum TTL` }
  if (leftMs >= LOGIN_NOTICE_MS) return undefined
  const at = now + leftMs
  if (!isRenewable) return { at, text: `expires at ${format(at)} and is not renewable` }
  if (periodMs !== undefined) return undefined
  const why = 'Vault does not show it as periodic, and renews other tokens only up to a maximum TTL'
  return { at, text: `may expire at ${format(at)}: ${why}` }
}

async function callSelf<T>(
  action: 'lookup' | 'renew',
  read: (member: JsonObject) => T,
  {
    vault,
    platform,
    signal,
  }: { vault: StoredTokenVault; platform: ConnectedPlatform; signal: AbortSignal },
): Promise<T> {
  const { fetch, token } = useStoredToken(vault.tokenEnv, platform)
  const path = `auth/token/${action}-self`
  return callVault(fetch, {
    doing: `Vault: ${action}-self of the token in ${vault.tokenEnv}`,
    server: vault,
    path,
    token: await token(signal),
    ...(action === 'renew' ? { body: {}, member: 'auth' } : { member: 'data' }),
    read,
    refusals: {
      403: `permission denied; the token has expired or was revoked, or it lacks Vault's default policy, which allows ${path}`,
    },
    signal,
  })
}

function toLifetime(data: JsonObject): TokenLifetime {
  const getMs = (name: string) => {
    const seconds = getOwn(data, name)
    return typeof seconds === 'number' && seconds > 0 ? seconds * 1000 : undefined
  }
  if (typeof getOwn(data, 'ttl') !== 'number') throw new VaultResponseError('it describes no token')
  // `ttl` is 0 for a token without an end, but also in the last second of any other.
  const hasEnd = typeof getOwn(data, 'expire_time') === 'string'
  return {
    leftMs: getMs('ttl') ?? (hasEnd ? 0 : Number.POSITIVE_INFINITY),
    periodMs: getMs('period'),
    isRenewable: getOwn(data, 'renewable') === true,
    limitAt:
      (getMs('creation_time') ?? 0) + (getMs('explicit_max_ttl') ?? Number.POSITIVE_INFINITY),
  }
}
