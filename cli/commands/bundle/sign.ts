import { createPrivateKey, type KeyObject } from 'node:crypto'
import { readText } from '#cli/files/read.ts'
import { kmsSigner, localSigner } from '#cli/signing/keys.ts'
import type { Config, PolicyBundleConfig } from '#functions/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'
import type { BundleSigner } from './write.ts'

/**
 * The signer for `policyBundle.key`: the KMS key (needs `kms:GetPublicKey` and `kms:Sign`), or the
 * private key in `keyFile` if the config names a public key file. Throws `CONFIG_INVALID` if
 * `keyFile` is given for a KMS key or missing otherwise.
 */
export async function signerOf(
  { key }: PolicyBundleConfig,
  config: Config,
  { keyFile, env }: { keyFile: string | undefined; env: Readonly<Record<string, unknown>> },
): Promise<BundleSigner> {
  if ('kms' in key) {
    if (keyFile !== undefined) {
      throw invalid(`policyBundle.key is ${key.kms}, which signs in KMS: remove --key`)
    }
    const { sign } = await kmsSigner({ ...resolveKmsKey(key.kms, config.kms), env })
    return { keyId: key.kms, sign }
  }
  if (keyFile === undefined) {
    throw invalid(
      `give --key FILE, the PEM private key that belongs to policyBundle.key.file (${key.file})`,
    )
  }
  const signer = localSigner(await privateKeyOf(keyFile))
  return { keyId: '', sign: (message) => signer.sign(message) }
}

async function privateKeyOf(file: string): Promise<KeyObject> {
  const { text } = await readText(file, 'KEY_INVALID')
  try {
    return createPrivateKey(text)
  } catch {
    // No cause: Node's error message could quote part of the key.
    throw new AdmissionError('KEY_INVALID', `${file} is not an unencrypted PEM private key`)
  }
}

function invalid(reason: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', reason)
}
