import { assertDigest, isDigest } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import { getOwn, type JsonObject } from '../json.ts'
import type { GuardedResponse } from './fetch.ts'
import { parseJsonObject } from './json-object.ts'
import { getMediaType, isManifestType } from './manifest.ts'

/**
 * Throws unless the answer holds what is stored under a tag, whole. Only then may an error in it be
 * attributed to its publisher. Without a digest to compare, it has to be a JSON object that is sent
 * as a manifest or names its schema: registries store nothing else under a tag.
 */
export async function assertIntact(response: GuardedResponse, what: string): Promise<void> {
  const { body, headers } = response
  if (body.length === 0) throw brokenResponse(response, what, 'manifest')
  const digest = headers.get('docker-content-digest') ?? ''
  if (isDigest(digest)) return assertDigest(body, digest, what)
  const json = tryParseObject(response)
  const isManifest =
    json !== undefined &&
    (isManifestType(getMediaType(headers.get('content-type'))) ||
      getOwn(json, 'schemaVersion') !== undefined ||
      getOwn(json, 'mediaType') !== undefined)
  if (!isManifest) throw brokenResponse(response, what, 'manifest')
}

/** The JSON object of an answer, or undefined if it holds none. */
export function tryParseObject({ body }: GuardedResponse): JsonObject | undefined {
  try {
    return parseJsonObject(body, 'answer')
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

/** The error for a 200 with the wrong content. The body is untrusted, so it is not quoted. */
export function brokenResponse(
  { body, headers }: GuardedResponse,
  what: string,
  expected: string,
): AdmissionError {
  const isPage = getMediaType(headers.get('content-type')) === 'text/html'
  const found = isPage ? 'an HTML page' : `${body.length} bytes`
  const message = `${what}: expected a ${expected}, got ${found}; the response is truncated or comes from a proxy`
  return new AdmissionError('REGISTRY_UNREACHABLE', message)
}
