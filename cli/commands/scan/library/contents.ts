import { badInput } from '#cli/common/errors.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import type { ScanFile } from '#shared/scan/input.ts'

export const TOO_LARGE = `a library has at most ${MAX_LIBRARY_BYTES / MIB} MiB`

export interface LibraryContents {
  files: ScanFile[]
  /** The layers of an artifact that contained no policy file. */
  unread?: readonly string[]
}

/** True for a path within a folder or an archive that may hold policies. */
export function isLibraryFile(name: string): boolean {
  return /\.(ya?ml|json)$/i.test(name) && !/(^|[\\/])\.[^\\/.]/.test(name)
}

/** Throws `CONFIG_INVALID` if the bytes are not text. */
export function toLibraryFile(name: string, bytes: Uint8Array): ScanFile {
  try {
    return { name, text: decodeText(bytes) }
  } catch {
    throw badInput(`${name} is not text`)
  }
}
