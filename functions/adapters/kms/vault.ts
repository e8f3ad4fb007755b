import { toBase64 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { discard, readResponseBody } from '#shared/http/body.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import { decodeJson, getOwn, isJsonObject, type JsonValue } from '#shared/json.ts'
import { KMS_CALL_TIMEOUT_MS, MAX_VAULT_RESPONSE_BYTES } from '#shared/limits/kms.ts'
import { MAX_DOCUMENT_VALUES } from '#shared/limits/registry.ts'
import type {
  FetchInit,
  FetchPort,
  FetchResponse,
  VaultKey,
  VaultPort,
  VaultPublicKey,
  VaultVerification,
} from '#shared/ports.ts'
import { callKms, type KmsFailure, unavailable } from './call.ts'

/** The nesting limit for a Vault response. Valid ones have four levels. */
const MAX_VAULT_DEPTH = 16

export const VAULT_TOKEN_HEADER = 'x-vault-token'

export interface VaultOptions {
  fetch: FetchPort
  /** Returns the token for each call. Its errors propagate. */
  token: (signal: AbortSignal) => string | Promise<string>
  /** The timeout of one call. Defaults to `KMS_CALL_TIMEOUT_MS`; tests shorten it. */
  callTimeoutMs?: number
}

type Data = { [key: string]: JsonValue }

/**
 * A VaultPort over the HTTP API of Vault and OpenBao. The token goes to the address of the key, which is the operator's, and
 * nowhere else: redirects are not followed.
 */
export function createVault(options: VaultOptions): VaultPort {
  return {
    async getPublicKey(key, signal) {
      const call = { action: 'keys', key, signal } as const
      const { deleted, ...found } = await request(options, call, toPublicKey)
      if (!deleted) return found
      throw new AdmissionError('KMS_REFUSED', `${doing(call)}: the key is deleted`)
    },
    verify: async (key, call, signal) =>
      request(options, { action: 'verify', key, signal, body: verifyBody(call) }, toVerdict),
  }
}

interface VaultCall {
  action: 'keys' | 'verify'
  key: VaultKey
  signal: AbortSignal
  body?: object
}

function doing({ action, key }: Pick<VaultCall, 'action' | 'key'>): string {
  const what = action === 'keys' ? 'key' : 'verify with key'
  return `Vault: ${what} ${key.name} in ${key.mount}`
}

async function request<T>(
  { fetch, token, callTimeoutMs = KMS_CALL_TIMEOUT_MS }: VaultOptions,
  call: VaultCall,
  read: (data: Data) => T,
): Promise<T> {
  const { action, key, signal, body } = call
  const init: FetchInit = {
    redirect: 'manual',
    headers: {
      [VAULT_TOKEN_HEADER]: checkedToken(await token(signal)),
      'x-vault-request': 'true',
      ...(key.namespace === undefined ? {} : { 'x-vault-namespace': key.namespace }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    },
    ...(body === undefined ? { method: 'GET' } : { method: 'POST', body: JSON.stringify(body) }),
  }
  return callKms({
    doing: doing(call),
    signal,
    timeoutMs: callTimeoutMs,
    describe: describeVaultError,
    async send(either) {
      const url = `${key.address}/v1/${key.mount}/${action}/${key.name}`
      const response = await fetch(url, { ...init, signal: either })
      if (response.status !== 200) {
        discard(response)
        throw new VaultStatusError(response.status)
      }
      return read(await readData(response, either))
    },
  })
}

/** Rejects a token that is not a valid header value, since `fetch` would quote it in its error. */
function checkedToken(token: string): string {
  if (/^[\x21-\x7e]+$/.test(token)) return token
  throw new AdmissionError('CONFIG_INVALID', 'the Vault token contains invalid characters')
}

/** The `data` of a response. */
async function readData(response: FetchResponse, signal: AbortSignal): Promise<Data> {
  const reader = { signal, onBytes: () => {} }
  try {
    const bytes = await readResponseBody(response, MAX_VAULT_RESPONSE_BYTES, reader, {
      what: 'answer',
      code: 'KMS_UNAVAILABLE',
    })
    const bounds = { maxDepth: MAX_VAULT_DEPTH, maxValues: MAX_DOCUMENT_VALUES }
    const answer = decodeJson(bytes, bounds)
    const data = isJsonObject(answer) ? getOwn(answer, 'data') : undefined
    if (isJsonObject(data)) return data
  } catch (thrown) {
    // Other errors come from the connection rather than the body.
    if (!(thrown instanceof AdmissionError)) throw thrown
    const reason = thrown.code === 'JSON_INVALID' ? 'it is not JSON' : 'it is too large'
    throw new VaultResponseError(reason, { cause: thrown })
  }
  throw new VaultResponseError('it has no data')
}

/** Extracts the versions of a transit key that may verify. */
function toPublicKey(data: Data): VaultPublicKey & { deleted: boolean } {
  const type = getOwn(data, 'type')
  const version = getOwn(data, 'latest_version')
  const keys = getOwn(data, 'keys')
  if (typeof type !== 'string' || typeof version !== 'number' || !isJsonObject(keys)) {
    throw new VaultResponseError('it describes no transit key')
  }
  const latest = getOwn(keys, String(version))
  const publicKey = isJsonObject(latest) ? getOwn(latest, 'public_key') : ''
  if (latest === undefined || typeof publicKey !== 'string') {
    throw new VaultResponseError('it lacks the latest version of the key')
  }
  // A symmetric key has no public key. The caller rejects it by its type.
  const deleted = getOwn(data, 'soft_deleted') === true
  const older = listOlder(keys, getOwn(data, 'min_decryption_version') ?? 1, version)
  return { type, version, publicKey, deleted, ...(older.length > 0 && { older }) }
}

function listOlder(keys: Data, oldest: JsonValue, latest: number) {
  if (typeof oldest !== 'number') {
    throw new VaultResponseError('its min_decryption_version is not a number')
  }
  return Object.entries(keys)
    .map(([name, entry]) => {
      const publicKey = isJsonObject(entry) ? getOwn(entry, 'public_key') : ''
      return { version: Number(name), publicKey: typeof publicKey === 'string' ? publicKey : '' }
    })
    .filter(({ version }) => version >= oldest && version < latest)
    .sort((a, b) => b.version - a.version)
}

function verifyBody({ input, hash, signature, version }: VaultVerification): object {
  return {
    input: toBase64(input),
    signature: `vault:v${version}:${toBase64(signature)}`,
    // Vault defaults to PSS for RSA, but cosign signs with PKCS #1 v1.5.
    ...(hash === undefined
      ? {}
      : { prehashed: true, hash_algorithm: hash, signature_algorithm: 'pkcs1v15' }),
  }
}

function toVerdict(data: Data): boolean {
  const valid = getOwn(data, 'valid')
  if (typeof valid === 'boolean') return valid
  throw new VaultResponseError('it does not say whether the signature is valid')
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
class VaultResponseError extends Error {}

/** Statuses with a specific meaning in Vault. */
const STATUSES: Readonly<Record<number, string>> = {
  400: 'Vault rejected the request; the key may be deleted or its version no longer allowed',
  403: 'permission denied; the token may have expired, or its policy lacks read on the key (and update on verify)',
  404: 'no such key, or no transit engine is mounted there',
  412: 'Vault is behind in replication',
  429: 'Vault throttles',
  472: 'it is a standby for disaster recovery',
  473: 'it is a standby',
  503: 'Vault is sealed or in maintenance',
}

/** Transient statuses below 500. */
const TRANSIENT: ReadonlySet<number> = new Set([408, 412, 425, 429, 472, 473])

function describeVaultError(thrown: unknown): KmsFailure {
  if (thrown instanceof VaultStatusError) return describeStatus(thrown.status)
  if (thrown instanceof VaultResponseError) {
    return unavailable(`invalid response, ${thrown.message}`, false)
  }
  const { name } = Object(thrown) as { name?: unknown }
  if (name === 'TimeoutError' || name === 'AbortError') {
    return unavailable('no response in time', false)
  }
  return unavailable(`the connection failed${describeNetworkCode(thrown)}`, true)
}

function describeStatus(status: number): KmsFailure {
  const said = `HTTP ${status}`
  const known = STATUSES[status]
  const reason = known === undefined ? said : `${known} (${said})`
  if (status >= 200 && status < 300) return unavailable(`invalid response (${said})`, false)
  if (status < 400) {
    const advice = 'is not followed; give the address of the active node or of a load balancer'
    return unavailable(`a redirect (${said}) ${advice}`, false)
  }
  if (status >= 500 || TRANSIENT.has(status)) return unavailable(reason, true)
  return { code: 'KMS_REFUSED', reason, retry: false }
}
