import { existsSync } from 'node:fs'
import { badInput } from '#cli/common/errors.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'

export const TOO_LARGE = `a library has at most ${MAX_LIBRARY_BYTES / MIB} MiB`

export interface LibraryContents {
  files: ScanFile[]
  /** The layers of an artifact that contained no policy file. */
  unread?: readonly string[]
}

/** What the argument of `--library` names. */
export type LibrarySource =
  | { kind: 'path'; path: string; digest?: string | undefined }
  | { kind: 'artifact'; reference: string }
  | { kind: 'builtin'; name: string }

export const BUILTIN_PREFIX = 'builtin:'

const SCHEME = 'oci://'
const HOST = /^(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+|[a-z0-9][a-z0-9.-]*:\d+)(?=\/)/i
/** A last segment without a file extension, then a tag or a digest. */
const VERSIONED = /\/[a-z0-9_-]+(:\w[\w.-]*(@[^/]+)?|@sha\d+:[^/]*)$/

/** Anything that could be a path is treated as one, so that a typo is never sent to a registry. */
export function parseLibrarySource(text: string): LibrarySource {
  if (text.startsWith(SCHEME)) return { kind: 'artifact', reference: text.slice(SCHEME.length) }
  if (text.startsWith(BUILTIN_PREFIX))
    return { kind: 'builtin', name: text.slice(BUILTIN_PREFIX.length) }
  if (existsSync(text)) return { kind: 'path', path: text }
  const [host] = HOST.exec(text) ?? []
  if (host !== undefined && VERSIONED.test(text) && !existsSync(host))
    return { kind: 'artifact', reference: text }
  const [, path = text, digest] = /^(.+)@(sha\d+:[^@/]*)$/.exec(text) ?? []
  return { kind: 'path', path, digest }
}

/** The files and folders among the arguments, without their digests. */
export function getLibraryPaths(texts: readonly string[]): string[] {
  return texts.map(parseLibrarySource).flatMap((each) => (each.kind === 'path' ? [each.path] : []))
}

/** False for a reference that would default to Docker Hub. */
export function namesRegistry(reference: string): boolean {
  return HOST.test(reference)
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
