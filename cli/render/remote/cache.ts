import path from 'node:path'
import * as z from 'zod'
import { getCacheFolder } from '#cli/common/cache-folder.ts'
import { DigestCache } from '#cli/common/digest-cache.ts'
import type { Io } from '#cli/common/io.ts'
import { isWithin, resolveRealPath } from '#cli/files/paths.ts'
import { fromUtf8, sha256Digest, utf8 } from '#shared/bytes.ts'
import { KIB } from '#shared/limits/units.ts'
import { MAX_ARCHIVE_BYTES } from './source.ts'

/** One answer, bytes: it holds a version and a digest. */
const MAX_ANSWER_BYTES = KIB

const ANSWER = z.object({ version: z.string(), digest: z.string() })
type Answer = z.infer<typeof ANSWER>

/** Archives and manifests by their digests, and what each version, range or tag last stood for. */
export class ChartCache {
  readonly content: DigestCache
  /** Set if the folder is not used, because a pull request could have put any chart into it. */
  readonly distrustedFolder: string | undefined
  readonly #answers: DigestCache

  /** `checkouts` are real paths. */
  constructor(env: Io['env'], checkouts: readonly string[]) {
    const base = getCacheFolder(env)
    const named = base && path.resolve(base, 'charts')
    this.distrustedFolder = named && leadsThrough(named, checkouts) ? named : undefined
    const folder = this.distrustedFolder ? undefined : named
    this.content = new DigestCache(folder && path.join(folder, 'content'), MAX_ARCHIVE_BYTES)
    this.#answers = new DigestCache(folder && path.join(folder, 'answers'), MAX_ANSWER_BYTES)
  }

  async recall(question: unknown): Promise<Answer | undefined> {
    const bytes = await this.#answers.readUnchecked(await toKey(question))
    try {
      return bytes && ANSWER.parse(JSON.parse(fromUtf8(bytes)))
    } catch {
      return undefined
    }
  }

  async remember(question: unknown, { version, digest }: Answer): Promise<void> {
    await this.#answers.write(await toKey(question), utf8(JSON.stringify({ version, digest })))
  }
}

/** No text from a scanned file becomes part of a path. */
function toKey(question: unknown): Promise<string> {
  return sha256Digest(utf8(JSON.stringify(question)))
}

/** Every step of the path counts, since a link in a checkout can lead anywhere. */
function leadsThrough(folder: string, checkouts: readonly string[]): boolean {
  const [real, parent] = [resolveRealPath(folder), path.dirname(folder)]
  if (checkouts.some((checkout) => isWithin(real, checkout))) return true
  return parent !== folder && leadsThrough(parent, checkouts)
}
