import { AdmissionError } from '#shared/errors.ts'
import { discard, readResponseBody } from '#shared/http/body.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import { decodeJson, getOwn, isJsonObject, type JsonObject } from '#shared/json.ts'
import { KMS_CALL_TIMEOUT_MS, MAX_VAULT_RESPONSE_BYTES } from '#shared/limits/kms.ts'
import { MAX_DOCUMENT_VALUES } from '#shared/limits/registry.ts'
import type { FetchInit, FetchPort, FetchResponse } from '#shared/ports.ts'
import { callKms, type KmsFailure, unavailable } from '../call.ts'

/** The nesting limit for a Vault response. Valid ones have four levels. */
const MAX_VAULT_DEPTH = 16

export const VAULT_TOKEN_HEADER = 'x-vault-token'

/** What each status means. */
type Reasons = Readonly<Record<number, string>>

export interface VaultRequest<T> {
  /** Starts each message. */
  doing: string
  server: { address: string; namespace?: string | undefined }
  /** What follows `/v1/`. */
  path: string
  token?: string
  /** Makes it a POST. */
  body?: object
  /** The member of the response that `read` gets. */
  member: 'data' | 'auth'
  /** Throws `VaultResponseError` for what is not in Vault's format. */
  read(member: JsonObject): T
  refusals: Reasons
  signal: AbortSignal
  /** The timeout of one attempt. Defaults to `KMS_CALL_TIMEOUT_MS`. */
  timeoutMs?: number | undefined
}

/**
 * Calls the HTTP API of Vault or OpenBao, and throws as `callKms` does. Credentials go to the
 * operator's address and nowhere else: redirects are not followed.
 */
export async function callVault<T>(fetch: FetchPort, request: VaultRequest<T>): Promise<T> {
  const { doing, server, path, token, body, signal, timeoutMs = KMS_CALL_TIMEOUT_MS } = request
  const init: FetchInit = {
    redirect: 'manual',
    headers: {
      ...(token === undefined ? {} : { [VAULT_TOKEN_HEADER]: checkedToken(token) }),
      'x-vault-request': 'true',
      ...(server.namespace === undefined ? {} : { 'x-vault-namespace': server.namespace }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    },
    ...(body === undefined ? { method: 'GET' } : { method: 'POST', body: JSON.stringify(body) }),
  }
  return callKms({
    doing,
    signal,
    timeoutMs,
    describe: (thrown) => describeVaultError(thrown, request.refusals),
    async send(either) {
      const response = await fetch(`${server.address}/v1/${path}`, { ...init, signal: either })
      if (response.status !== 200) {
        discard(response)
        throw new VaultStatusError(response.status)
      }
      return request.read(await readMember(response, request.member, either))
    },
  })
}

/** The status with which Vault answered a failed call, if it did. */
export function getVaultStatus(thrown: unknown): number | undefined {
  const cause = thrown instanceof Error ? thrown.cause : undefined
  return cause instanceof VaultStatusError ? cause.status : undefined
}

/** Rejects a token that is not a valid header value, since `fetch` would quote it in its error. */
function checkedToken(token: string): string {
  if (/^[\x21-\x7e]+$/.test(token)) return token
  throw new AdmissionError('CONFIG_INVALID', 'the Vault token contains invalid characters')
}

async function readMember(
  response: FetchResponse,
  member: string,
  signal: AbortSignal,
): Promise<JsonObject> {
  const reader = { signal, onBytes: () => {} }
  try {
    const bytes = await readResponseBody(response, MAX_VAULT_RESPONSE_BYTES, reader, {
      what: 'answer',
      code: 'KMS_UNAVAILABLE',
    })
    const bounds = { maxDepth: MAX_VAULT_DEPTH, maxValues: MAX_DOCUMENT_VALUES }
    const answer = decodeJson(bytes, bounds)
    const data = isJsonObject(answer) ? getOwn(answer, member) : undefined
    if (isJsonObject(data)) return data
  } catch (thrown) {
    // Other errors come from the connection rather than the body.
    if (!(thrown instanceof AdmissionError)) throw thrown
    const reason = thrown.code === 'JSON_INVALID' ? 'it is not JSON' : 'it is too large'
    throw new VaultResponseError(reason, { cause: thrown })
  }
  throw new VaultResponseError(`it has no ${member}`)
}

/** A non-200 response from Vault. The body is not read, because errors may echo the request. */
class VaultStatusError extends Error {
  readonly status: number

  constructor(status: number) {
    super(`HTTP ${status}`)
    this.status = status
  }
}

/** A 200 response whose body is not in Vault's format. */
export class VaultResponseError extends Error {}

/** Statuses with a specific meaning in Vault. */
const STATUSES: Reasons = {
  412: 'Vault is behind in replication',
  429: 'Vault throttles',
  472: 'it is a standby for disaster recovery',
  473: 'it is a standby',
  503: 'Vault is sealed or in maintenance',
}

/** Transient statuses below 500. */
const TRANSIENT: ReadonlySet<number> = new Set([408, 412, 425, 429, 472, 473])

function describeVaultError(thrown: unknown, refusals: Reasons): KmsFailure {
  if (thrown instanceof VaultStatusError) return describeStatus(thrown.status, refusals)
  if (thrown instanceof VaultResponseError) {
    return unavailable(`invalid response, ${thrown.message}`, false)
  }
  const { name } = Object(thrown) as { name?: unknown }
  if (name === 'TimeoutError' || name === 'AbortError') {
    return unavailable('no response in time', false)
  }
  return unavailable(`the connection failed${describeNetworkCode(thrown)}`, true)
}

function describeStatus(status: number, refusals: Reasons): KmsFailure {
  const said = `HTTP ${status}`
  const known = refusals[status] ?? STATUSES[status]
  const reason = known === undefined ? said : `${known} (${said})`
  if (status >= 200 && status < 300) return unavailable(`invalid response (${said})`, false)
  if (status < 400) {
    const advice = 'is not followed; give the address of the active node or of a load balancer'
    return unavailable(`a redirect (${said}) ${advice}`, false)
  }
  if (status >= 500 || TRANSIENT.has(status)) return unavailable(reason, true)
  return { code: 'KMS_REFUSED', reason, retry: false }
}
