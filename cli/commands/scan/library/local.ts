import { createReadStream } from 'node:fs'
import { readdir, readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import { readBoundedBytes, STDIN } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { isDigest, sha256Digest } from '#shared/bytes.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'
import type { ScanFile } from '#shared/scan/input.ts'
import { isLibraryFile, TOO_LARGE, toLibraryFile } from './contents.ts'

/** The files of a library on disk or on standard input. Throws if they cannot be read or have another digest. */
export async function readLocalLibrary(
  io: Io,
  where: string,
  pin: string | undefined,
): Promise<ScanFile[]> {
  if (pin !== undefined && !isDigest(pin.toLowerCase()))
    throw badInput('a digest is sha256: and 64 hexadecimal digits')
  if (where !== '-' && (await stat(where)).isDirectory()) {
    if (pin !== undefined) throw badInput('a folder has no digest: pin a file or an OCI artifact')
    return folderFiles(where)
  }
  const bytes = await readBoundedBytes(
    where === '-' ? io.input : createReadStream(where),
    MAX_LIBRARY_BYTES,
  )
  const digest = pin && (await sha256Digest(bytes))
  if (digest !== pin?.toLowerCase()) throw badInput(`the file has another digest, ${digest}`)
  return [toLibraryFile(where === '-' ? STDIN : where, bytes)]
}

async function folderFiles(folder: string): Promise<ScanFile[]> {
  const files: ScanFile[] = []
  let size = 0
  for (const name of (await readdir(folder, { recursive: true })).filter(isLibraryFile).sort()) {
    const file = path.join(folder, name)
    const found = await stat(file)
    if (!found.isFile()) continue
    size += found.size
    if (size > MAX_LIBRARY_BYTES) throw badInput(TOO_LARGE)
    files.push(toLibraryFile(file, await readFile(file)))
  }
  return files
}
