import { isDigest } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import { MAX_REFERENCE_CHARS } from '../limits/review.ts'
import { quote } from '../truncate.ts'
import { withPlainPort } from './spelling.ts'
import type { ImageReference } from './types.ts'

/** Docker Hub's canonical name in go-containerregistry, and its usual alias. */
const DOCKER_HUB = 'index.docker.io'
const DOCKER_HUB_ALIAS = 'docker.io'
/** Where Docker Hub's API answers. */
const DOCKER_HUB_API = 'registry-1.docker.io'

/** Runtimes accept a host name, an IPv4 or a bracketed IPv6 address, and a port. */
const HOST =
  /^(?:[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?(?:\.[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?)*|\[[0-9A-Fa-f:.]{2,45}\])(?::[0-9]{1,5})?$/
const REPOSITORY = /^[a-z0-9_./-]{1,255}$/
const EMPTY_OR_RELATIVE = /(?:^|\/)\.{0,2}(?:\/|$)/
const TAG = /^[A-Za-z0-9_.-]{1,128}$/

/**
 * The parts of an image reference by go-containerregistry's rules with weak validation, as Kyverno
 * uses it: the first component is a registry when it has a `.` or `:` or is `localhost`; otherwise,
 * the registry is Docker Hub, where a single component stands for `library/…`; the tag is `latest`
 * when neither tag nor digest is written. Unlike there, a tag beside a digest is kept, a port loses
 * its leading zeros, and what no container runtime accepts is refused: a host outside the host
 * grammar, and the repository components ``, `.` and `..`, which would change the path of a
 * registry request. Throws `IMAGE_REFERENCE_INVALID`.
 */
export function parseReference(text: string): ImageReference {
  if (text.length > MAX_REFERENCE_CHARS) {
    throw invalid(text, `it has ${text.length} characters; the limit is ${MAX_REFERENCE_CHARS}`)
  }
  const at = text.indexOf('@')
  const name = at < 0 ? text : text.slice(0, at)
  const digest = at < 0 ? undefined : text.slice(at + 1)
  if (digest?.includes('@')) throw invalid(text, 'it has more than one "@"')
  if (digest !== undefined && !isDigest(digest)) {
    throw invalid(text, 'the digest is not sha256:<64 lower-case hexadecimal characters>')
  }
  const { base, tag } = splitTag(text, name)
  const { registry, repository } = splitRegistry(text, base)
  const reference: ImageReference = { text, registry, repository }
  const effectiveTag = tag ?? (digest === undefined ? 'latest' : undefined)
  if (effectiveTag !== undefined) reference.tag = effectiveTag
  if (digest !== undefined) reference.digest = digest
  return reference
}

/** True when the text is an image reference. */
export function isReference(text: string): boolean {
  try {
    parseReference(text)
    return true
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return false
    throw thrown
  }
}

/**
 * The reference as its author wrote it with `@sha256:…` behind it; the text itself when it ends in
 * that digest already. Throws `IMAGE_REFERENCE_INVALID` when it is not a reference or has another
 * digest.
 */
export function withDigest(text: string, digest: string): string {
  if (!isDigest(digest)) throw invalid(text, 'the digest to append is not sha256')
  const reference = parseReference(text)
  if (reference.digest === digest) return text
  if (reference.digest !== undefined) throw invalid(text, 'it has another digest already')
  return `${text}@${digest}`
}

/** `host[:port]` in lower case where the registry's API answers. */
export function apiHost(reference: Pick<ImageReference, 'registry'>): string {
  const registry = reference.registry.toLowerCase()
  return registry === DOCKER_HUB ? DOCKER_HUB_API : registry
}

/** The tag follows the last colon, unless a slash comes later: then the colon starts a port. */
function splitTag(text: string, name: string): { base: string; tag: string | undefined } {
  const colon = name.lastIndexOf(':')
  if (colon < 0 || name.includes('/', colon)) return { base: name, tag: undefined }
  const tag = name.slice(colon + 1)
  if (!TAG.test(tag)) {
    throw invalid(text, 'the tag must have 1 to 128 characters of A-Z a-z 0-9 _ . -')
  }
  return { base: name.slice(0, colon), tag }
}

function splitRegistry(text: string, base: string): { registry: string; repository: string } {
  const slash = base.indexOf('/')
  const first = slash < 0 ? '' : withPlainPort(base.slice(0, slash))
  const hasRegistry = first.includes('.') || first.includes(':') || first === 'localhost'
  const repository = hasRegistry ? base.slice(slash + 1) : base
  if (hasRegistry && !HOST.test(first)) throw invalid(text, 'the registry is not a host name')
  if (!REPOSITORY.test(repository)) {
    throw invalid(text, 'the repository must have 1 to 255 characters of a-z 0-9 _ - . /')
  }
  if (EMPTY_OR_RELATIVE.test(repository)) {
    throw invalid(text, 'the repository has an empty or relative component')
  }
  const registry = hasRegistry && first !== DOCKER_HUB_ALIAS ? first : DOCKER_HUB
  const isLibrary = registry === DOCKER_HUB && !repository.includes('/')
  return { registry, repository: isLibrary ? `library/${repository}` : repository }
}

function invalid(text: string, problem: string): AdmissionError {
  return new AdmissionError(
    'IMAGE_REFERENCE_INVALID',
    `image reference ${quote(text, 200)}: ${problem}`,
  )
}
