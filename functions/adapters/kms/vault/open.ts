import type { VaultConfig } from '#shared/deployment/config.ts'
import type { FetchPort, VaultPort } from '#shared/ports.ts'
import { resendAfterRotation } from '../../secrets/resend.ts'
import { readVariable, type VariablePlatform } from '../../variables.ts'
import { createVault } from './keys.ts'
import { type Lease, logIn } from './login.ts'
import { VAULT_TOKEN_HEADER } from './request.ts'
import { LoginTokens } from './tokens.ts'

/** The config's Vault, or only the variable with a command's own token. */
export type VaultLogin = VaultConfig | { tokenEnv: string }

export interface VaultPlatform extends VariablePlatform {
  fetch?: FetchPort
  /** Epoch milliseconds. */
  now?: () => number
  sharesQuestions?: boolean
  /** Is told of each token that Vault issues. */
  onVaultLogin?: ((lease: Lease) => void) | undefined
}

export type ConnectedPlatform = VaultPlatform & { fetch: FetchPort }

export function openVault(login: VaultLogin, platform: ConnectedPlatform): VaultPort {
  if (login.tokenEnv !== undefined) return createVault(useStoredToken(login.tokenEnv, platform))
  // Only the config's Vault can lack `tokenEnv`.
  const vault = login as VaultConfig
  const getLease = async (signal: AbortSignal) => {
    const lease = await logIn(vault, platform, signal)
    platform.onVaultLogin?.(lease)
    return lease
  }
  const tokens = new LoginTokens(getLease, platform.now, platform.sharesQuestions)
  return createVault({ fetch: platform.fetch, token: (...call) => tokens.get(...call) })
}

/** The token of a variable, and a fetch that tries its successor if it was rotated in AWS. */
export function useStoredToken(variable: string, platform: ConnectedPlatform) {
  return {
    fetch: resendAfterRotation(platform.fetch, platform, [{ name: VAULT_TOKEN_HEADER, variable }]),
    token: (signal: AbortSignal) => readVariable(platform, variable, signal),
  }
}
