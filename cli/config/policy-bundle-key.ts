import { resolveFrom } from '#cli/files/resolve.ts'
import type { Config } from '#functions/deployment/config.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'

/**
 * Inlines the public key in `policyBundle.key.file` into the config. Throws `CONFIG_INVALID` if the
 * file is missing or is not a usable verification key.
 */
export async function withBundleKey(
  config: Config,
  folder: string,
  read: (file: string) => Promise<string>,
): Promise<Config> {
  const { policyBundle } = config
  if (policyBundle === undefined || 'kms' in policyBundle.key) return config
  const { file } = policyBundle.key
  try {
    const pem = await read(resolveFrom(folder, file))
    await importVerifyingKey(publicKeyFromPem(pem))
    return { ...config, policyBundle: { ...policyBundle, key: { file, pem } } }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'reading the key')
    const errors = [{ path: 'policyBundle.key.file', message }]
    throw new AdmissionError('CONFIG_INVALID', `policyBundle.key.file: ${message}`, { errors })
  }
}
