import { AdmissionError } from '#shared/errors.ts'
import { readResponseBody, readStart } from '#shared/http/body.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import { KMS_CALL_TIMEOUT_MS, MAX_KMS_RESPONSE_BYTES } from '#shared/limits/kms.ts'
import { MAX_ERROR_BYTES } from '#shared/limits/registry.ts'
import { SIGNING_CALL_MS } from '#shared/limits/signing.ts'
import type { AzureKey, FetchPort, FetchResponse } from '#shared/ports.ts'
import { parseJsonObject } from '#shared/registry/json-object.ts'
import { nameCloudKey } from '#shared/signature/keys/kms-reference.ts'
import { callKms, type KmsFailure, unavailable } from '../call.ts'
import { type AzureTokens, getAudience } from './login.ts'

/** This version has every call that is made here, for vaults and for managed HSMs. */
const API_VERSION = '7.4'

export interface AzureClient {
  fetch: FetchPort
  tokens: AzureTokens
}

export interface AzureCall {
  key: AzureKey
  /** As Azure names the permission. */
  action: 'get' | 'list' | 'sign' | 'verify'
  /** The query of a `nextLink`. */
  search?: string | undefined
  body?: object
  signal: AbortSignal
}

/** A 200 response that is not in Key Vault's format. */
export class InvalidResponse extends Error {}

/** Its message is ours: Azure's own text is left out, since it names the caller. */
class FailedCall extends Error {
  readonly failure: KmsFailure

  constructor(failure: KmsFailure) {
    super(failure.reason)
    this.failure = failure
  }
}

/**
 * Calls Key Vault at the key's own host, and follows no redirect. Throws as `callKms` and
 * `AzureTokens` do.
 */
export async function callAzure<T>(
  { fetch, tokens }: AzureClient,
  { key, action, search = `?api-version=${API_VERSION}`, body, signal }: AzureCall,
  read: (answer: JsonObject) => T,
): Promise<T> {
  const doing = nameCloudKey(key)
  const token = await tokens(getAudience(key.origin), signal).catch((cause: unknown) => {
    if (!(cause instanceof AdmissionError)) throw cause
    throw new AdmissionError(cause.code, `${doing}: ${cause.message}`, { cause })
  })
  const version = key.version ?? ''
  const path = {
    get: version,
    list: 'versions',
    sign: `${version}/sign`,
    verify: `${version}/verify`,
  }
  const headers = {
    authorization: `Bearer ${token}`,
    accept: 'application/json',
    ...(body && { 'content-type': 'application/json' }),
  }
  return callKms({
    doing,
    signal,
    timeoutMs: action === 'sign' ? SIGNING_CALL_MS : KMS_CALL_TIMEOUT_MS,
    describe: describeError,
    async send(attempt) {
      const response = await fetch(`${key.origin}/keys/${key.name}/${path[action]}${search}`, {
        ...(body ? { method: 'POST', body: JSON.stringify(body) } : { method: 'GET' }),
        headers,
        redirect: 'manual',
        signal: attempt,
      })
      return read(await readAnswer(response, action, attempt))
    },
  })
}

async function readAnswer(
  response: FetchResponse,
  action: AzureCall['action'],
  signal: AbortSignal,
): Promise<JsonObject> {
  const reader = { signal, onBytes() {} }
  if (response.status !== 200) {
    const text = new TextDecoder().decode(await readStart(response, MAX_ERROR_BYTES, reader))
    throw new FailedCall(describeStatus(response.status, text, action))
  }
  try {
    const bytes = await readResponseBody(response, MAX_KMS_RESPONSE_BYTES, reader, {
      what: 'answer',
      code: 'KMS_UNAVAILABLE',
    })
    return parseJsonObject(bytes, 'answer')
  } catch (thrown) {
    // Other errors come from the connection rather than the body.
    if (!(thrown instanceof AdmissionError)) throw thrown
    throw new InvalidResponse('it is too large, or not a JSON object')
  }
}

/** The causes that `innererror.code` gives for a 403. */
const FORBIDDEN: Readonly<Record<string, string>> = {
  ForbiddenByFirewall: "the vault's firewall does not allow this address",
  ForbiddenByConnection: 'the vault takes only calls through a private endpoint',
  KeyDisabled: 'the key is disabled',
  KeyExpired: 'the key has expired',
  KeyNotYetValid: 'the key is not valid yet',
  KeyOperationForbidden: "the key's permitted operations do not include this one",
}

function describeStatus(status: number, body: string, action: string): KmsFailure {
  const said = `HTTP ${status}`
  const refused = (why: string): KmsFailure => ({
    code: 'KMS_REFUSED',
    reason: `${why} (${said})`,
    retry: false,
  })
  if (status < 300) return unavailable(`invalid response (${said})`, false)
  if (status < 400) return unavailable(`a redirect (${said}) is not followed`, false)
  if (status === 429) return unavailable(`Azure throttles (${said})`, true)
  if (status === 408 || status >= 500) return unavailable(said, true)
  if (status === 401) return refused('the token is refused; the vault may be in another tenant')
  // A proxy or a firewall may answer in the vault's place, and knows nothing of the key.
  if (!/"error"\s*:/.test(body)) return unavailable(`${said}, which is not from Key Vault`, false)
  if (status === 404) return refused('no such key or version')
  if (status !== 403) return refused('Azure rejected the request')
  const cause = Object.entries(FORBIDDEN).find(([code]) => body.includes(`"${code}"`))?.[1]
  return refused(cause ?? `permission denied; the application needs keys/${action}`)
}

function describeError(thrown: unknown): KmsFailure {
  if (thrown instanceof FailedCall) return thrown.failure
  if (thrown instanceof InvalidResponse) {
    return unavailable(`invalid response, ${thrown.message}`, false)
  }
  const { name }: { name?: unknown } = Object(thrown)
  return name === 'TimeoutError' || name === 'AbortError'
    ? unavailable('no response in time', false)
    : unavailable(`the connection failed${describeNetworkCode(thrown)}`, true)
}
