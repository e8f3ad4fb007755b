import { AdmissionError } from '#shared/errors.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { createGuardedFetch, type GuardedRequest } from '#shared/http/fetch.ts'
import { getOwn, isJsonObject, type JsonObject } from '#shared/json.ts'
import {
  MAX_TOKEN_BYTES,
  REGISTRY_CALL_TIMEOUT_MS,
  REGISTRY_TOKEN_TTL_MS,
} from '#shared/limits/registry.ts'
import type { FetchPort } from '#shared/ports.ts'
import { parseJsonObject } from '#shared/registry/json-object.ts'
import type { LoginCodes } from './codes.ts'

/** What a login needs to reach its provider. */
export interface LoginNetwork {
  fetch: FetchPort
  /** Epoch milliseconds. */
  now: () => number
  codes: LoginCodes
}

/** POSTs to a cloud provider's endpoint and returns the JSON object of a 200 response. */
export type CloudCall = (
  url: string,
  post: NonNullable<GuardedRequest['post']>,
  signal: AbortSignal,
) => Promise<JsonObject>

/** Error codes that are transient although they come with status 400. */
const TRANSIENT: ReadonlySet<string> = new Set(['temporarily_unavailable', 'server_error'])

/**
 * A CloudCall with the guards of registry calls: public hosts over HTTPS only, no redirect, bounded
 * in time and size, tried again once. Throws one of its `codes`, or `DEADLINE_EXCEEDED`.
 */
export function createCloudCall(options: LoginNetwork): CloudCall {
  const { codes } = options
  const fetch = createGuardedFetch({
    ...options,
    random: Math.random,
    addresses: createAddressPolicy(codes.forbiddenAddress),
    callTimeoutMs: REGISTRY_CALL_TIMEOUT_MS,
  })
  return async (text, post, signal) => {
    const url = new URL(text)
    const what = `POST ${url.host}${url.pathname}`
    const { status, body } = await fetch(
      { url, post, maxBytes: MAX_TOKEN_BYTES },
      // No limit here: the caller already holds one of the request's connection slots.
      withoutLimits(signal),
    )
    const answer = read(body, what)
    if (status === 200 && answer !== undefined) return answer
    const reason = answer === undefined ? '' : getError(answer)
    const said = `${what}: answered ${status}${reason === '' ? '' : ` ${reason}`}${getEntraCode(answer)}`
    const call = { host: url.host, status }
    if (TRANSIENT.has(reason)) throw new AdmissionError(codes.throttled, said, call)
    if (status === 200) throw new AdmissionError(codes.unreachable, `${said} without JSON`, call)
    throw new AdmissionError(codes.refused, said + getGoogleHint(answer), call)
  }
}

/**
 * Reads a token that must be a valid header value. Otherwise throws `codes.unreachable`, since
 * the response cannot have come from the provider.
 */
export function readToken(
  answer: JsonObject,
  name: string,
  what: string,
  codes: LoginCodes,
): string {
  const value = getOwn(answer, name)
  if (typeof value === 'string' && /^[\x21-\x7e]+$/.test(value)) return value
  throw new AdmissionError(codes.unreachable, `${what}: the response has no ${name}`)
}

/** `expires_in` of an OAuth 2 response, milliseconds. */
export function getLifetime(answer: JsonObject): number {
  const seconds = getOwn(answer, 'expires_in')
  return typeof seconds === 'number' && seconds >= 0 ? seconds * 1000 : REGISTRY_TOKEN_TTL_MS
}

function read(body: Uint8Array, what: string): JsonObject | undefined {
  try {
    return parseJsonObject(body, what)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

/**
 * The error code in an OAuth 2 (`error`), Google API (`error.status`) or registry (`errors`)
 * response. Free text could contain anything and is omitted.
 */
function getError(answer: JsonObject): string {
  const errors = getOwn(answer, 'errors')
  const first =
    Array.isArray(errors) && isJsonObject(errors[0]) ? getOwn(errors[0], 'code') : undefined
  const error = getOwn(answer, 'error')
  const found = (isJsonObject(error) ? getOwn(error, 'status') : error) ?? first
  const code = typeof found === 'string' ? found : ''
  return /^[A-Za-z_]{1,60}$/.test(code) ? code : ''
}

/** Entra ID has one `error` for many causes. Its manual lists them by this number. */
function getEntraCode(answer: JsonObject = {}): string {
  const codes = getOwn(answer, 'error_codes')
  return Array.isArray(codes) && typeof codes[0] === 'number' ? ` (AADSTS${codes[0]})` : ''
}

/** Google has no code for a subject that is too long, which the ARN of a Lambda's session often is. */
function getGoogleHint(answer: JsonObject = {}): string {
  const description = getOwn(answer, 'error_description')
  return typeof description === 'string' && description.includes('google.subject exceeds')
    ? ": the caller's name is longer than Google allows, so map google.subject to a shorter one in the pool's provider (docs/guides/keys.md#google-cloud)"
    : ''
}
