import type { Bytes } from '../bytes.ts'
import { onAbort } from '../timeout.ts'

interface Download {
  bytes: Promise<Bytes>
  /** The reviews that have asked for it and have not ended. */
  reviews: number
}

/**
 * The large blobs that the reviews of one process are downloading, or still hold. Only for a
 * server, as `shareQuestions` is. Unlike there, a review never asks beside another: each copy of an
 * SBOM would take its size in memory again.
 */
export class SharedDownloads {
  readonly #downloads = new Map<string, Download>()

  /**
   * The blob, from another review's download or else from `read`. When another's download fails,
   * one of those who waited for it starts anew, so a review only ever reports its own error. The
   * signal must abort when the review ends.
   */
  async join(key: string, signal: AbortSignal, read: () => Promise<Bytes>): Promise<Bytes> {
    while (!signal.aborted) {
      const other = this.#downloads.get(key)
      const download = other ?? { bytes: read(), reviews: 0 }
      const ended = new Promise<undefined>((resolve) => onAbort(signal, () => resolve(undefined)))
      this.#downloads.set(key, download)
      download.reviews++
      void ended.then(() => --download.reviews === 0 && this.#forget(key, download))
      try {
        const bytes = await (other ? Promise.race([other.bytes, ended]) : download.bytes)
        if (bytes !== undefined) return bytes
      } catch (thrown) {
        this.#forget(key, download)
        if (other === undefined) throw thrown
      }
    }
    // The review's own call reports the deadline.
    return read()
  }

  #forget(key: string, download: Download): void {
    if (this.#downloads.get(key) === download) this.#downloads.delete(key)
  }
}
