import type { Bytes } from '#shared/bytes.ts'
import { MIB } from '#shared/limits/units.ts'

/** A packed chart, bytes. Helm keeps a release in a Secret of 1 MiB, so real ones are far smaller. */
export const MAX_ARCHIVE_BYTES = 20 * MIB

export interface ChartDownload {
  /** What `readCached` finds the archive by. */
  digest: string
  archive: Bytes
}

/** The versions of one chart, in a Helm repository or a registry. Its calls throw AdmissionError. */
export interface ChartSource {
  /** Tells this chart from every other, on any host. */
  readonly key: readonly string[]
  /** Where the first call goes. */
  readonly url: URL
  listVersions(): Promise<readonly string[]>
  /** Downloads and caches a listed version, a tag or a digest. */
  download(reference: string): Promise<ChartDownload>
  /** Makes no call. */
  readCached(digest: string): Promise<Bytes | undefined>
}

/** Runs `make` once for each key. */
export function once<T>(made: Map<string, T>, key: unknown, make: () => T): T {
  return made.getOrInsertComputed(JSON.stringify(key), () => make())
}
