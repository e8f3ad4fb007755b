import { createPinnedKms, kmsKeysFrom } from '#functions/adapters/kms/keys.ts'
import { createKms, type Platform } from '#functions/adapters/ports.ts'
import type { Bytes } from '#shared/bytes.ts'
import type { Config, PolicyBundleConfig } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { importVerifyingKey, type VerifyingKey } from '#shared/signature/keys/key.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'

export interface BundleKey {
  /** For messages. */
  name: string
  /** True if the key made the signature. Errors from a key service propagate. */
  verify(message: Bytes, signature: Bytes, signal: AbortSignal): Promise<boolean>
}

/**
 * The configured key for policy bundles. Keys pinned inside a policy bundle are never used here. A
 * KMS key is cached like any other, and `kms.verifyRemotely` has KMS confirm each signature.
 */
export function createBundleKey(
  { key }: Pick<PolicyBundleConfig, 'key'>,
  config: Config,
  platform: Platform,
): BundleKey {
  return 'kms' in key ? kmsKey(key.kms, config, platform) : fileKey(key)
}

function kmsKey(reference: string, config: Config, platform: Platform): BundleKey {
  const keys = kmsKeysFrom(
    config,
    platform,
    createPinnedKms(createKms(platform), config.kms.pinned),
  )
  return {
    name: `the key of policyBundle.key (${reference})`,
    async verify(message, signature, signal) {
      const key = await keys.publicKey(reference, signal)
      const algorithm = await key.verify(message, signature)
      if (algorithm === undefined) return false
      return keys.confirm(reference, { message, signature, algorithm }, signal)
    },
  }
}

function fileKey({ file, pem }: { file: string; pem?: string }): BundleKey {
  let imported: VerifyingKey | undefined
  return {
    name: `the key of policyBundle.key (${file})`,
    async verify(message, signature) {
      if (pem === undefined) throw new AdmissionError('CONFIG_INVALID', `${file} was not read`)
      imported ??= await importVerifyingKey(publicKeyFromPem(pem))
      return (await imported.verify(message, signature)) !== undefined
    },
  }
}
