import { toBase64 } from '#shared/bytes.ts'
import type { PinnedCloudKey } from '#shared/deployment/config.ts'
import { MAX_KEY_VERSIONS } from '#shared/limits/kms.ts'
import type { CloudKey, CloudKeyPort } from '#shared/ports.ts'
import { importCloudKey } from '#shared/signature/keys/kms-cloud.ts'
import { getPinnedKeyId, nameCloudKey } from '#shared/signature/keys/kms-reference.ts'
import { noVersion, tooManyVersions } from '#shared/signature/keys/kms-versions.ts'

/**
 * Fetches the version that a reference means, or every enabled one. Throws as CloudKeyPort does,
 * also if only one version is unusable or over the limit, which a build would never make up for.
 */
export async function pinCloudKey(
  { version: named, ...key }: CloudKey,
  allVersions: boolean,
  port: CloudKeyPort,
  signal: AbortSignal,
): Promise<PinnedCloudKey[]> {
  const name = nameCloudKey(key)
  const fetchVersion = async (version: string | undefined): Promise<PinnedCloudKey> => {
    const answer = await port.getPublicKey({ ...key, ...(version && { version }) }, signal)
    await importCloudKey(answer, key)
    return { key: getPinnedKeyId(key), ...answer, spki: toBase64(answer.spki) }
  }
  if (!allVersions) {
    return [{ ...(await fetchVersion(named)), ...(named === undefined && { isLatest: true }) }]
  }
  const versions = await port.listVersions(key, MAX_KEY_VERSIONS, signal)
  if (versions.length === 0) throw noVersion(name)
  if (versions.length > MAX_KEY_VERSIONS) throw tooManyVersions(name)
  return Promise.all(versions.map(async (each, rank) => ({ ...(await fetchVersion(each)), rank })))
}
