import type { Config } from '#functions/deployment/config.ts'
import type { KmsPort } from '#shared/ports.ts'
import { createKmsKeys, type KmsKeys } from '#shared/signature/keys/kms.ts'
import { type Platform, vaultFrom } from '../ports.ts'

/**
 * Access to keys in AWS KMS and, if configured, Vault. Throws `CONFIG_INVALID` for bad settings.
 */
export function kmsKeysFrom({ kms }: Config, platform: Platform, port: KmsPort): KmsKeys {
  const { now = Date.now } = platform
  const vaultPort = kms.vault && vaultFrom(platform, kms.vault.tokenEnv)
  return createKmsKeys({ port, now, ...kms, ...(vaultPort && { vaultPort }) })
}
