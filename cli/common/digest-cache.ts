import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { SECRET_MODE, writeWhole } from '#cli/files/write.ts'
import { type Bytes, isDigest, sha256Digest } from '#shared/bytes.ts'

/** Downloads, kept by their digests. A folder that is damaged or cannot be written only costs a download. */
export class DigestCache {
  readonly #folder: string | undefined
  readonly #maxBytes: number

  /** Without a folder, nothing is kept. */
  constructor(folder: string | undefined, maxBytes: number) {
    this.#folder = folder
    this.#maxBytes = maxBytes
  }

  /** The content that has this digest, if it is kept and intact. */
  async read(digest: string): Promise<Bytes | undefined> {
    const bytes = await this.readUnchecked(digest)
    return bytes && (await sha256Digest(bytes)) === digest ? bytes : undefined
  }

  /** The same, or else what `download` gives, which must verify it. */
  async readThrough(digest: string, download: () => Promise<Bytes>): Promise<Bytes> {
    const kept = await this.read(digest)
    if (kept !== undefined) return kept
    const content = await download()
    await this.write(digest, content)
    return content
  }

  /** For an entry that is kept under the digest of its name, and not of its content. */
  async readUnchecked(digest: string): Promise<Bytes | undefined> {
    const file = this.#locate(digest)
    if (file === undefined) return undefined
    try {
      const found = await stat(file)
      if (!found.isFile() || found.size > this.#maxBytes) return undefined
      return new Uint8Array(await readFile(file))
    } catch {
      return undefined
    }
  }

  async write(digest: string, content: Bytes): Promise<void> {
    const file = this.#locate(digest)
    if (file === undefined) return
    // What was downloaded may be private.
    await writeWhole([{ file, content, mode: SECRET_MODE, folderMode: 0o700 }]).catch(
      () => undefined,
    )
  }

  #locate(digest: string): string | undefined {
    if (this.#folder === undefined || !isDigest(digest)) return undefined
    return path.join(this.#folder, digest.replace(':', '-'))
  }
}
