import { assertDigest, isDigest } from '../bytes.ts'
import { AdmissionError, type ErrorSubject } from '../errors.ts'
import type { GuardedResponse } from '../http/fetch.ts'
import type { JsonObject } from '../json.ts'
import { parseJsonObject } from './json-object.ts'
import { getMediaType, readManifest } from './manifest.ts'
import type { Manifest } from './types.ts'

/**
 * A manifest under a tag that does not hash to the digest in the response's header. Either may be
 * the wrong one. A valid signature in it is valid all the same, but what it lacks proves nothing.
 */
export class UnconfirmedManifest extends AdmissionError {
  readonly manifest: Manifest

  constructor(mismatch: AdmissionError, manifest: Manifest) {
    const { code, message, repository, detail } = mismatch
    super(code, message, { repository, detail })
    this.manifest = manifest
  }
}

/**
 * Throws unless the answer holds what is stored under a tag, whole. Only then may an error in it be
 * attributed to its publisher. Without a digest to compare, it has to be a manifest.
 */
export async function assertIntact(
  response: GuardedResponse,
  what: ErrorSubject | string,
): Promise<void> {
  const { body, headers } = response
  if (body.length === 0) throw brokenResponse(response, what, 'manifest')
  const digest = headers.get('docker-content-digest') ?? ''
  const tryRead = () => readManifest(body, what).catch(() => undefined)
  if (!isDigest(digest)) {
    if (await tryRead()) return
    throw brokenResponse(response, what, 'manifest')
  }
  await assertDigest(body, digest, what).catch(async (mismatch: AdmissionError) => {
    const manifest = await tryRead()
    throw manifest === undefined ? mismatch : new UnconfirmedManifest(mismatch, manifest)
  })
}

export function isWebPage({ headers }: GuardedResponse): boolean {
  return getMediaType(headers.get('content-type')) === 'text/html'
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
  response: GuardedResponse,
  what: ErrorSubject | string,
  expected: string,
): AdmissionError {
  const found = describeBody(response)
  const detail = `expected a ${expected}, got ${found}; the response is truncated or comes from a proxy`
  return AdmissionError.about(what, 'REGISTRY_UNREACHABLE', detail)
}

export function describeBody(response: GuardedResponse): string {
  return isWebPage(response) ? 'an HTML page' : `${response.body.length} bytes`
}
