import type { Bytes } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import type { CloudKey, CloudKeyPort, CloudPublicKey } from '../../ports.ts'
import { ecdsaSignatureToRaw } from '../der.ts'
import { computeDigest, importVerifyingKey, type VerifyingKey } from './key.ts'
import { nameCloudKey } from './kms-reference.ts'
import { type FetchedKey, TRUST_OLDER } from './kms-service.ts'

/** One version of a key in Azure or Google Cloud. Throws as `ServiceKey.fetch` does. */
export async function fetchCloudKey(
  target: CloudKey,
  port: CloudKeyPort,
  signal: AbortSignal,
): Promise<FetchedKey> {
  const answer = await port.getPublicKey(target, signal)
  const { version, expiresAt } = answer
  const versioned = { ...target, version }
  const key = await importCloudKey(answer, target)
  return {
    key,
    version,
    ...(expiresAt !== undefined && { expiresAt }),
    async explain() {
      // Telling whether an older version signed would take calls, and the right to list versions.
      if (target.version !== undefined || version === '1') return undefined
      return `signature does not match the latest version (${version}) of this key; ${TRUST_OLDER}`
    },
    async verify({ message, signature: stored, algorithm: used }, until) {
      const signature = unwrapSignature(stored, key, target)
      const algorithm = answer.algorithms.find(
        ({ scheme, hash }) => scheme === used.scheme && hash === used.hash,
      )
      if (algorithm === undefined) return false
      const digest = await computeDigest(algorithm.hash, message)
      const verdict = await port.verify?.(versioned, { algorithm, digest, signature }, until)
      if (verdict !== undefined) return verdict
      // Reading the version again also fails once it is disabled, and leaves an audit record.
      const current = await importCloudKey(await port.getPublicKey(versioned, until), target)
      return (await current.verify(message, signature, algorithm.hash)) !== undefined
    },
  }
}

/** A key that verifies only with the hashes and paddings that its service signs with. */
export async function importCloudKey(
  { spki, algorithms, version }: CloudPublicKey,
  target: CloudKey,
): Promise<VerifyingKey> {
  const unfit = (reason: string) =>
    new AdmissionError('KEY_INVALID', `${nameCloudKey({ ...target, version })}: ${reason}`)
  const plain = await importVerifyingKey(spki).catch((thrown: unknown) => {
    throw thrown instanceof AdmissionError ? unfit(thrown.message) : thrown
  })
  const family = plain.name.split(' ')[0] ?? ''
  if (algorithms.length === 0 || algorithms.some(({ scheme }) => !scheme.startsWith(family))) {
    const listed = algorithms.map(({ scheme }) => scheme).join(', ') || 'no algorithm'
    throw unfit(`it is an ${plain.name} key, but signs with ${listed}`)
  }
  const hasPss = algorithms.some(({ scheme }) => scheme === 'RSASSA_PSS')
  const pss = hasPss ? await importVerifyingKey(spki, 'RSASSA_PSS') : plain
  return {
    ...plain,
    async verify(message, stored, expected) {
      const signature = unwrapSignature(stored, plain, target)
      for (const { scheme, hash } of algorithms) {
        if (expected !== undefined && expected !== hash) continue
        const key = scheme === 'RSASSA_PSS' ? pss : plain
        const verified = await key.verify(message, signature, hash)
        if (verified !== undefined) return verified
      }
      return undefined
    },
  }
}

/**
 * cosign 2 and 3.0 store the two halves of an RSA signature from Azure as if they were ECDSA's r
 * and s: https://github.com/sigstore/sigstore/issues/2354.
 */
function unwrapSignature(signature: Bytes, { name }: VerifyingKey, target: CloudKey): Bytes {
  const [family, bits] = name.split(' ')
  const bytes = Number(bits) / 8
  if (target.service !== 'azure' || family !== 'RSA' || signature.length === bytes) return signature
  return ecdsaSignatureToRaw(signature, bytes / 2) ?? signature
}
