import { createHash } from 'node:crypto'
import { AdmissionError } from '#shared/errors.ts'
import type { GuardedResponse } from '#shared/http/fetch.ts'
import { SIGNING_TRIES } from '#shared/limits/signing.ts'
import { readErrorCode } from '#shared/registry/errors.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { wait } from '#shared/timeout.ts'
import { expectSuccess, type PushTarget, send } from './connection.ts'

/** The pause before a manifest whose blob was not found is pushed again, milliseconds: far below `MIN_SETTLE_MS`. */
const MANIFEST_RETRY_MS = 50

export interface PushedLayer {
  mediaType: string
  bytes: Uint8Array
  annotations?: Record<string, string>
}

export const OCI_MANIFEST = 'application/vnd.oci.image.manifest.v1+json'
export const OCI_CONFIG = 'application/vnd.oci.image.config.v1+json'

/** Pushes a blob with a POST and a single PUT (OCI distribution spec, pushing blobs). */
export async function pushBlob(
  target: PushTarget,
  bytes: Uint8Array,
  mediaType = 'application/octet-stream',
): Promise<Descriptor> {
  const descriptor = describe(bytes, mediaType)
  const started = await send(target, { method: 'POST', path: 'blobs/uploads/' })
  expectSuccess(started, 'start a blob upload')
  const location = started.headers.get('location')
  if (!location || !URL.canParse(location, started.url.href)) {
    const message = 'could not start a blob upload: the registry returned no upload location'
    throw new AdmissionError('REGISTRY_RESPONSE_INVALID', message)
  }
  const path = new URL(location, started.url)
  // Appended as text: the query is the registry's, and may be signed as it is spelled.
  path.search += `${path.search === '' ? '' : '&'}digest=${encodeURIComponent(descriptor.digest)}`
  const headers = { 'content-type': 'application/octet-stream' }
  expectSuccess(await send(target, { method: 'PUT', path, headers, body: bytes }), 'upload a blob')
  return descriptor
}

/**
 * Pushes a manifest or index, by tag if one is given and else by digest. Bytes are sent unchanged;
 * an object is serialised once.
 */
export async function pushManifest(
  target: PushTarget,
  manifest: object,
  options: { tag?: string; mediaType?: string } = {},
): Promise<Descriptor> {
  const body = manifest instanceof Uint8Array ? manifest : Buffer.from(JSON.stringify(manifest))
  const descriptor = describe(body, options.mediaType ?? getMediaType(body))
  const name = options.tag ?? descriptor.digest
  const headers = { 'content-type': descriptor.mediaType }
  const put = () => send(target, { method: 'PUT', path: `manifests/${name}`, headers, body })
  let response = await put()
  for (let tries = 1; tries < SIGNING_TRIES && missesBlob(response); tries++) {
    await wait(MANIFEST_RETRY_MS, target.signal ?? new AbortController().signal)
    response = await put()
  }
  expectSuccess(response, `push the manifest ${name}`)
  return descriptor
}

/**
 * Distribution cannot find a blob for a moment while another client uploads it again, and all
 * signers of an image upload the same empty config.
 */
function missesBlob(response: GuardedResponse): boolean {
  return (
    response.status === 400 &&
    /DIGEST_INVALID|MANIFEST_BLOB_UNKNOWN/.test(readErrorCode(response) ?? '')
  )
}

export async function pushLayer(target: PushTarget, layer: PushedLayer): Promise<Descriptor> {
  const descriptor = await pushBlob(target, layer.bytes, layer.mediaType)
  return layer.annotations === undefined
    ? descriptor
    : { ...descriptor, annotations: layer.annotations }
}

/** Pushes layers, one that is repeated only once, and returns their descriptors. */
export function pushLayers(
  target: PushTarget,
  layers: readonly PushedLayer[],
): Promise<Descriptor[]> {
  const pushed = new Map([...new Set(layers)].map((layer) => [layer, pushLayer(target, layer)]))
  return Promise.all(layers.flatMap((layer) => pushed.get(layer) ?? []))
}

/** Computes the descriptor of these bytes without pushing them. */
export function describe(bytes: Uint8Array, mediaType: string): Descriptor {
  const digest = `sha256:${createHash('sha256').update(bytes).digest('hex')}`
  return { mediaType, digest, size: bytes.length }
}

function getMediaType(bytes: Uint8Array): string {
  const parsed: unknown = JSON.parse(Buffer.from(bytes).toString('utf8'))
  const stated = (parsed as { mediaType?: unknown }).mediaType
  return typeof stated === 'string' ? stated : OCI_MANIFEST
}
