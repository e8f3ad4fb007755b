import { readFileSync } from 'node:fs'
import path from 'node:path'
import { isInGitFolder } from '#cli/common/gitops/repository.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { isWithin, resolveRealPath, statIfThere } from '#cli/files/paths.ts'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { MIB } from '#shared/limits/units.ts'
import { escapeCharacter } from '#shared/text.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import { hideCredentials } from '#shared/url-credentials.ts'

/** One file that a kustomization names, bytes. A bundle of an operator's CRDs has about 15 MiB. */
const MAX_FILE_BYTES = 64 * MIB

/** What kustomize takes for a URL or a git address, even if a file of that name exists. */
const REMOTE = /^([a-z][a-z\d+.-]*:|[\w.-]+@|github\.com[/:])/i

/** Why a kustomization is not built. The message continues a sentence about its file. */
export class Refusal extends Error {
  /** The path, plugin or chart that is refused, as a baseline names it. */
  readonly source: string | undefined

  constructor(message: string, source?: string) {
    super(message)
    this.source = source
  }
}

/** A file or folder that passed the guard. */
export interface LocalPath {
  /** Where kustomize looks for it. */
  absolute: string
  real: string
  isFolder: boolean
}

/** Resolves a path of a kustomization. Throws `Refusal` unless it is a part of the repository. */
export function resolveLocal(
  written: string,
  folder: string,
  repository: string,
  onPath: (absolute: string) => void,
): LocalPath {
  const refuse = (why: string) =>
    new Refusal(
      `names ${JSON.stringify(hideCredentials(written))}, which ${why}`,
      withoutVersion(written),
    )
  if (REMOTE.test(written))
    throw refuse('is remote and is not fetched; copy it into the repository')
  if (path.isAbsolute(written)) throw refuse('is an absolute path')
  // A path that climbs out and comes back would lead elsewhere in the copy that is built.
  const fromTop = path.join(path.relative(repository, folder), written)
  if (fromTop.split(path.sep)[0] === '..') throw refuse('is outside the repository')
  const absolute = path.resolve(folder, written)
  const real = resolveRealPath(absolute)
  if (!isWithin(real, repository)) throw refuse('is behind a link that leaves the repository')
  if (isInGitFolder(real, repository)) throw refuse('is in .git')
  for (const each of new Set([absolute, real])) onPath(each)
  const stats = statIfThere(real)
  if (stats === undefined) throw refuse('does not exist')
  if (!stats.isFile() && !stats.isDirectory()) throw refuse('is not a regular file')
  if (stats.size > MAX_FILE_BYTES) throw refuse(`is larger than ${MAX_FILE_BYTES / MIB} MiB`)
  return { absolute, real, isFolder: stats.isDirectory() }
}

/** Drops the scheme, login and query of an address, and masks a version or commit in its path. */
function withoutVersion(written: string): string {
  if (!REMOTE.test(written)) return written
  const address = written.replace(/^[^/]*\/\//, '').replace(/^[^/]*@/, '')
  return address.replace(/[?#].*/s, '').replaceAll(/(?<=\/.*)\b(v?\d+(\.\d+)+|[\da-f]{40})/g, '*')
}

/** Throws `Refusal`. */
export function readText({ real }: LocalPath): string {
  try {
    return decodeText(readFileSync(real))
  } catch (thrown) {
    throw new Refusal(`cannot be read: ${path.basename(real)}: ${fileReason(thrown)}`)
  }
}

/** Throws `Refusal`. */
export function readDocuments(file: LocalPath): JsonValue[] {
  return parseDocuments(path.basename(file.real), readText(file))
}

/** Resolves anchors and merge keys. Throws `Refusal`. */
export function parseDocuments(name: string, text: string): JsonValue[] {
  const { documents, errors } = readInputDocuments(name, text)
  const [first] = errors
  if (first) throw new Refusal(`cannot be read: ${name}:${first.place?.line}: ${first.message}`)
  return documents.map(({ value }) => value)
}

/** JSON that a YAML parser reads in the same way: YAML takes some raw characters for line breaks. */
export function toYaml(value: JsonValue): string {
  return stringifyJson(value).replaceAll(
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    escapeCharacter,
  )
}
