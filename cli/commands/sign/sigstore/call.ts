import { parseSecretJson } from '#cli/common/logins/credential-helpers.ts'
import type { Bytes } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { sameCode } from '#shared/http/errors.ts'
import { createGuardedFetch } from '#shared/http/fetch.ts'
import { fieldAt } from '#shared/json/fields.ts'
import type { JsonValue } from '#shared/json.ts'
import { MAX_SERVICE_BYTES, SIGNING_CALL_MS, SIGNING_TRIES } from '#shared/limits/signing.ts'
import { truncate } from '#shared/truncate.ts'

/** The longest part of a service's own message that is passed on, characters. */
const MESSAGE_CHARS = 300

/** A call to a service that the user named: a POST if it has a body. */
export interface ServiceCall {
  /** For messages: `the timestamp authority`. */
  service: string
  url: string
  headers: Record<string, string>
  /** Its token is left out if the service's message repeats it. */
  authorization?: string
  body?: Uint8Array
  /** A 409 means that the entry is there already: the answer is then that of its `Location`. */
  readsConflict?: boolean
  signal: AbortSignal
}

/** The body of a successful answer, with the guards of a registry call. Throws AdmissionError. */
export async function callService(call: ServiceCall): Promise<Bytes> {
  const { service, headers, authorization, body, signal } = call
  const url = new URL(call.url)
  // The cast is needed because the DOM type rejects buffers that may be shared.
  const post = body && { method: 'POST', body: body as BodyInit }
  const hosts = [url.host]
  const response = await createGuardedFetch({
    fetch: (address, init) => fetch(address, { ...init, ...post }),
    now: Date.now,
    random: Math.random,
    codes: sameCode('HTTP_UNAVAILABLE'),
    addresses: createAddressPolicy(
      'HTTP_UNAVAILABLE',
      url.protocol === 'http:' ? { plainHttpHosts: hosts } : { allowedHosts: hosts },
    ),
    tries: SIGNING_TRIES,
    callTimeoutMs: SIGNING_CALL_MS,
  })(
    {
      url,
      what: nameService(service, call.url),
      headers,
      authorization,
      maxBytes: MAX_SERVICE_BYTES,
    },
    withoutLimits(signal),
  ).catch((error: AdmissionError) => {
    // The address policy names the host that it refuses, but not the service.
    throw error.reason === 'forbidden-address'
      ? serviceError(service, call.url, error.message)
      : error
  })
  if (response.status < 300) return response.body
  const existing = response.headers.get('location')?.split('/').pop()
  if (call.readsConflict && response.status === 409 && existing) {
    const entry = `${call.url}/${encodeURIComponent(existing)}`
    return callService({ service, url: entry, headers: { accept: 'application/json' }, signal })
  }
  const message = messageIn(response.body)
  const token = authorization?.split(' ').pop()
  const said = token ? message.replaceAll(token, '…') : message
  throw serviceError(service, call.url, `answered ${response.status}${said}`, response.status)
}

/** An error that names the service and its host. */
export function serviceError(
  service: string,
  url: string,
  reason: string,
  status?: number,
): AdmissionError {
  const said = truncate(reason, MESSAGE_CHARS)
  return new AdmissionError('HTTP_UNAVAILABLE', `${nameService(service, url)}: ${said}`, {
    host: new URL(url).host,
    status,
  })
}

function nameService(service: string, url: string): string {
  return `${service} at ${new URL(url).host}`
}

/** Throws AdmissionError if the service's answer is not JSON. */
export function parseAnswer({ service, url }: ServiceCall, body: Bytes): JsonValue {
  const answer = parseSecretJson(Buffer.from(body).toString())
  if (answer === undefined) throw serviceError(service, url, 'its answer cannot be read')
  return answer
}

/** Empty unless the body is JSON with a message. Proxies, for example, respond with HTML. */
function messageIn(body: Bytes): string {
  const message = fieldAt(parseSecretJson(Buffer.from(body).toString()), 'message')
  return typeof message === 'string' ? `: ${message}` : ''
}
