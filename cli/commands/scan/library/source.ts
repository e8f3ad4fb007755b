import { existsSync } from 'node:fs'

/** What the argument of `--library` names. */
export type LibrarySource =
  | { kind: 'path'; path: string; digest?: string | undefined }
  | { kind: 'artifact'; reference: string }

const SCHEME = 'oci://'
const HOST = /^(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+|[a-z0-9][a-z0-9.-]*:\d+)(?=\/)/i
/** A last segment without a file extension, then a tag or a digest. */
const VERSIONED = /\/[a-z0-9_-]+(:\w[\w.-]*(@[^/]+)?|@sha\d+:[^/]*)$/

/** Anything that could be a path is treated as one, so that a typo is never sent to a registry. */
export function parseLibrarySource(text: string): LibrarySource {
  if (text.startsWith(SCHEME)) return { kind: 'artifact', reference: text.slice(SCHEME.length) }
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
