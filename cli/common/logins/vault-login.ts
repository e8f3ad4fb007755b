import type { VaultLogin } from '#functions/adapters/kms/vault/open.ts'
import type { VariablePlatform } from '#functions/adapters/variables.ts'
import type { VaultConfig } from '#shared/deployment/config.ts'

const OWN = { tokenEnv: 'VAULT_TOKEN' }

/**
 * The login of a command: the config's token if it is at hand, and else the person's own. A person's
 * token comes before the config's auth method, whose role is seldom theirs.
 */
export function findVaultLogin(
  vault: VaultConfig | undefined,
  { env, secrets }: VariablePlatform,
): VaultLogin {
  if (vault === undefined) return OWN
  const { tokenEnv, address } = vault
  if (tokenEnv !== undefined) return env[tokenEnv] || secrets?.has(tokenEnv) ? vault : OWN
  const isForOther = env.VAULT_ADDR && String(env.VAULT_ADDR).replace(/\/+$/, '') !== address
  return env.VAULT_TOKEN && !isForOther ? OWN : vault
}
