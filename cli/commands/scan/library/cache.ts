import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { getCacheFolder } from '#cli/common/cache-folder.ts'
import type { Io } from '#cli/common/io.ts'
import { writeWhole } from '#cli/files/write.ts'
import { type Bytes, sha256Digest } from '#shared/bytes.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'

/**
 * The content of a valid digest, from the user's cache or else from `download`, which must verify it.
 * A cache that is damaged or cannot be written only costs a download.
 */
export async function readThroughCache(
  env: Io['env'],
  digest: string,
  download: () => Promise<Bytes>,
): Promise<Bytes> {
  const base = getCacheFolder(env)
  if (base === undefined) return download()
  const file = path.join(base, 'libraries', digest.replace(':', '-'))
  const kept = await intact(file, digest).catch(() => undefined)
  if (kept !== undefined) return kept
  const content = await download()
  // A library may be private.
  await writeWhole([{ file, content, mode: 0o600 }], { folderMode: 0o700 }).catch(() => undefined)
  return content
}

async function intact(file: string, digest: string): Promise<Bytes | undefined> {
  const found = await stat(file)
  if (!found.isFile() || found.size > MAX_LIBRARY_BYTES) return undefined
  const bytes = new Uint8Array(await readFile(file))
  return (await sha256Digest(bytes)) === digest ? bytes : undefined
}
