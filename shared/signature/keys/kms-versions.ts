import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { MAX_KEY_VERSIONS } from '../../limits/kms.ts'
import type { KmsCache } from './kms-cache.ts'
import type { FetchedKey, ServiceCall, Signed, VersionList } from './kms-service.ts'

/**
 * A signature that matches no version has the versions listed again if the list is older than this,
 * milliseconds: builds sign with a new version as soon as it exists.
 */
export const KMS_RELIST_MS = 30_000

/** The version that made a signature, or else the newest one that could be fetched. */
export interface FoundVersion {
  fetched: FetchedKey
  /** Its place in the list. */
  rank: number
  isMatch: boolean
  /** Without a match: why some version could not be tried. */
  untried?: AdmissionError | undefined
  /** How many versions are enabled. */
  count: number
}

type Version = VersionList['versions'][number]

/** What each request has fetched, failures included, so that it waits for a version only once. */
const fetchedBy = new WeakMap<AbortSignal, Map<Version, Promise<FetchedKey | AdmissionError>>>()

/**
 * Finds the enabled version of a key that made a signature. Throws as `ServiceCall.fetch` does if
 * there is no version to try.
 */
export async function findVersion(
  lists: KmsCache<VersionList>,
  at: ServiceCall<VersionList>,
  signed: Signed,
  signal: AbortSignal,
): Promise<FoundVersion> {
  const cached = await lists.get(at, signal)
  const first = await search(cached.value, at.name, signed, signal)
  if (!(first instanceof AdmissionError) && first.isMatch) return first
  const { value, outage } = await lists.get(at, signal, KMS_RELIST_MS)
  const found = value === cached.value ? first : await search(value, at.name, signed, signal)
  if (found instanceof AdmissionError) throw found
  // During an outage the list may lack a new version.
  return found.isMatch ? found : { ...found, untried: outage?.error ?? found.untried }
}

/** The newest version is tried alone, because it has signed most of what is deployed. */
async function search(
  { versions }: VersionList,
  name: string,
  { message, signature, hashAlgorithm }: Signed,
  signal: AbortSignal,
): Promise<FoundVersion | AdmissionError> {
  const count = versions.length
  let newest: FoundVersion | undefined
  let untried: AdmissionError | undefined
  let rank = -1
  for (const batch of [versions.slice(0, 1), versions.slice(1, MAX_KEY_VERSIONS)]) {
    for (const fetched of await Promise.all(batch.map((each) => fetchOnce(each, name, signal)))) {
      rank++
      if (fetched instanceof AdmissionError) untried ??= fetched
      else if (await fetched.key.verify(message, signature, hashAlgorithm)) {
        return { fetched, rank, count, isMatch: true }
      } else newest ??= { fetched, rank, count, isMatch: false }
    }
  }
  if (count > MAX_KEY_VERSIONS) untried ??= tooManyVersions(name)
  if (newest !== undefined) return { ...newest, untried }
  return untried ?? noVersion(name)
}

/** Gives a failure as its result. */
export function fetchOnce(version: Version, name: string, signal: AbortSignal) {
  const known = fetchedBy.get(signal) ?? new Map<Version, Promise<FetchedKey | AdmissionError>>()
  fetchedBy.set(signal, known)
  const pending =
    known.get(version) ??
    version(signal).then(
      (fetched) => {
        // A signal may outlive the key's place in the cache, which decides how long it is trusted.
        known.delete(version)
        return fetched
      },
      (thrown: unknown) => toAdmissionError(thrown, name),
    )
  known.set(version, pending)
  return pending
}

export function tooManyVersions(name: string): AdmissionError {
  const found = `more than ${MAX_KEY_VERSIONS} versions are enabled, and only the newest ${MAX_KEY_VERSIONS} are trusted`
  const advice = 'sign older images again, and disable the versions that nothing depends on'
  return new AdmissionError('KEY_INVALID', `${name}: ${found}; ${advice}`)
}

export function noVersion(name: string): AdmissionError {
  return new AdmissionError('KMS_REFUSED', `${name}: no version is enabled`)
}
