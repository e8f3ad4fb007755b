import { fromBase64 } from '#shared/bytes.ts'
import type { PinnedCloudKey } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { CloudKey, CloudKeyPort } from '#shared/ports.ts'
import { getPinnedKeyId, nameCloudKey } from '#shared/signature/keys/kms-reference.ts'

/** Answers from the pinned keys, until they expire, and asks the service about all others. */
export function createPinnedCloudKeys(
  port: CloudKeyPort,
  pinned: readonly PinnedCloudKey[],
  now: () => number,
): CloudKeyPort {
  const findVersions = (key: CloudKey) => pinned.filter((each) => each.key === getPinnedKeyId(key))
  const isValid = ({ expiresAt = Number.POSITIVE_INFINITY }: PinnedCloudKey) => now() < expiresAt
  return {
    ...port,
    async getPublicKey(key, signal) {
      const found = findVersions(key).find((each) =>
        key.version === undefined ? each.isLatest : each.version === key.version,
      )
      const spki = found && fromBase64(found.spki)
      if (found === undefined || spki === undefined) return port.getPublicKey(key, signal)
      if (isValid(found)) return { ...found, spki }
      const reason = 'the pinned version has expired: rotate the key, and build again'
      throw new AdmissionError('KMS_REFUSED', `${nameCloudKey(key)}: ${reason}`)
    },
    async listVersions(key, limit, signal) {
      const listed = findVersions(key).filter((each) => each.rank !== undefined)
      if (listed.length === 0) return port.listVersions(key, limit, signal)
      return listed
        .filter(isValid)
        .sort((a, b) => (a.rank ?? 0) - (b.rank ?? 0))
        .map(({ version }) => version)
    },
  }
}
