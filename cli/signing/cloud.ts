import { createPublicKey } from 'node:crypto'
import { AdmissionError } from '#shared/errors.ts'
import type { CloudKey, CloudKeyPort } from '#shared/ports.ts'
import { computeDigest } from '#shared/signature/keys/key.ts'
import { importCloudKey } from '#shared/signature/keys/kms-cloud.ts'
import { nameCloudKey } from '#shared/signature/keys/kms-reference.ts'
import { getHint, type KeySigner } from './keys.ts'

/**
 * A signer whose private key stays in Azure or Google Cloud. It keeps to the version that it finds
 * first, even if the key is rotated meanwhile. Throws as CloudKeyPort does.
 */
export async function openCloudSigner(
  key: CloudKey,
  port: CloudKeyPort,
  signal: AbortSignal,
): Promise<KeySigner> {
  const answer = await port.getPublicKey(key, signal)
  const verifying = await importCloudKey(answer, key)
  const versioned = { ...key, version: answer.version }
  const [algorithm] = answer.algorithms
  if (algorithm === undefined) throw new TypeError('a key without an algorithm was imported')
  const publicKey = createPublicKey({ key: Buffer.from(answer.spki), format: 'der', type: 'spki' })
  return {
    hint: getHint(publicKey),
    publicKey,
    hash: algorithm.hash,
    isPss: algorithm.scheme === 'RSASSA_PSS',
    async sign(message) {
      const bytes = new Uint8Array(message)
      const digest = await computeDigest(algorithm.hash, bytes)
      const signature = await port.sign(versioned, { algorithm, digest }, signal)
      if (await verifying.verify(bytes, signature, algorithm.hash)) return signature
      const reason = 'the signature that it made does not verify under its public key'
      throw new AdmissionError('KEY_INVALID', `${nameCloudKey(versioned)}: ${reason}`)
    },
  }
}
