import { type Bytes, isDigest, sha256Digest } from '../bytes.ts'
import { AdmissionError, type ErrorSubject } from '../errors.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../json.ts'
import { MAX_LAYER_ANNOTATION_BYTES, MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import type { FetchHeaders } from '../ports.ts'
import { parseJsonObject } from './json-object.ts'
import type { Descriptor, Manifest } from './types.ts'

/** The image index of OCI, which referrers and fallback tags use. */
export const OCI_INDEX = 'application/vnd.oci.image.index.v1+json'
const INDEXES = [OCI_INDEX, 'application/vnd.docker.distribution.manifest.list.v2+json']
export const OCI_MANIFEST = 'application/vnd.oci.image.manifest.v1+json'
const MANIFESTS = [OCI_MANIFEST, 'application/vnd.docker.distribution.manifest.v2+json']

/** `Accept` header for every manifest we can read. */
export const ACCEPT_MANIFESTS = [...INDEXES, ...MANIFESTS].join(', ')

/**
 * A manifest or index from its bytes: hashed first, then read. Its media type is the one it states.
 * `Content-Type` is not asked, since no digest covers it and caches get it wrong. Throws
 * `REGISTRY_RESPONSE_INVALID` when the type is not one of the four known, and when one document can
 * be read both as an index and as a manifest (CVE-2021-41190).
 */
export async function readManifest(bytes: Bytes, what: ErrorSubject | string): Promise<Manifest> {
  const digest = await sha256Digest(bytes)
  const json = parseJsonObject(bytes, what)
  // Only OCI's types may go unstated.
  const unstated = getOwn(json, 'manifests') === undefined ? OCI_MANIFEST : OCI_INDEX
  const mediaType = getOwn(json, 'mediaType') || unstated
  if (typeof mediaType !== 'string' || !isManifestType(mediaType)) {
    throw invalid(what, 'not a manifest or index of OCI or Docker v2')
  }
  const isIndex = INDEXES.includes(mediaType)
  const [requested, foreign] = isIndex ? ['manifests', 'layers'] : ['layers', 'manifests']
  if (!Array.isArray(getOwn(json, requested)) || getOwn(json, foreign) !== undefined) {
    throw invalid(what, `${mediaType} must have ${requested}, and no ${foreign}`)
  }
  return { descriptor: { mediaType, digest, size: bytes.length }, bytes, json }
}

/** The descriptor that the answer to a HEAD states, or undefined unless all its parts are sound. */
export function descriptorInHeaders(headers: FetchHeaders): Descriptor | undefined {
  const mediaType = getMediaType(headers.get('content-type'))
  const digest = headers.get('docker-content-digest') ?? ''
  const size = Number(headers.get('content-length'))
  const isPlain = (headers.get('content-encoding') ?? 'identity') === 'identity'
  const hasSize = isPlain && Number.isInteger(size) && size > 0 && size <= MAX_MANIFEST_BYTES
  return hasSize && isManifestType(mediaType) && isDigest(digest)
    ? { mediaType, digest, size }
    : undefined
}

/**
 * The valid descriptors of an index. As in cosign, one with a bad digest, size or media type is
 * skipped, since anyone with push access can add one. A missing or odd `artifactType` is tolerated:
 * registries drop and rewrite it.
 */
export function readDescriptors(index: JsonObject): readonly Descriptor[] {
  const entries = getOwn(index, 'manifests')
  return Array.isArray(entries) ? entries.flatMap((entry) => parseDescriptor(entry) ?? []) : []
}

/** A descriptor, or undefined when digest, size or media type are not what the specification asks for. */
function parseDescriptor(value: JsonValue | undefined): Descriptor | undefined {
  if (!isJsonObject(value)) return undefined
  const [mediaType, digest, size, artifactType, annotations] = [
    'mediaType',
    'digest',
    'size',
    'artifactType',
    'annotations',
  ].map((name) => getOwn(value, name))
  if (typeof mediaType !== 'string' || mediaType === '') return undefined
  if (typeof digest !== 'string' || !isDigest(digest)) return undefined
  if (typeof size !== 'number' || !Number.isSafeInteger(size) || size < 0) return undefined
  const descriptor: Descriptor = { mediaType, digest, size }
  if (typeof artifactType === 'string') descriptor.artifactType = artifactType
  if (isJsonObject(annotations)) descriptor.annotations = stringsOf(annotations)
  return descriptor
}

/** `type/subtype` of a content type, lower case, without its parameters. */
export function getMediaType(contentType: string | null): string {
  return (contentType ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? ''
}

/** True for the media type of an OCI index or a Docker manifest list. */
export function isIndexType(mediaType: string): boolean {
  return INDEXES.includes(mediaType)
}

/** True for the media type of an index or manifest of OCI or Docker v2. */
function isManifestType(mediaType: string): boolean {
  return INDEXES.includes(mediaType) || MANIFESTS.includes(mediaType)
}

/** String annotations within the size limit. Keys are untrusted, so the record has no prototype. */
function stringsOf(annotations: JsonObject): Record<string, string> {
  const strings: Record<string, string> = Object.create(null)
  for (const [key, value] of Object.entries(annotations)) {
    if (typeof value === 'string' && value.length <= MAX_LAYER_ANNOTATION_BYTES)
      strings[key] = value
  }
  return strings
}

function invalid(what: ErrorSubject | string, detail: string): AdmissionError {
  return AdmissionError.about(what, 'REGISTRY_RESPONSE_INVALID', detail)
}
