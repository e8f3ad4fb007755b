import { toBase64 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import type {
  FetchPort,
  VaultKey,
  VaultPort,
  VaultPublicKey,
  VaultVerification,
} from '#shared/ports.ts'
import { callVault, getVaultStatus, VaultResponseError } from './request.ts'

export interface VaultOptions {
  fetch: FetchPort
  /**
   * Returns the token for each call. Its errors propagate. If Vault refuses the token, it is asked
   * once more with that token, and the call is repeated if it gives another.
   */
  token: (signal: AbortSignal, refused?: string) => string | Promise<string>
  /** The timeout of one call. Defaults to `KMS_CALL_TIMEOUT_MS`; tests shorten it. */
  callTimeoutMs?: number
}

const REFUSALS = {
  400: 'Vault rejected the request; the key may be deleted or its version no longer allowed',
  403: 'permission denied; the token may have expired, or its policy lacks read on the key (and update on verify)',
  404: 'no such key, or no transit engine is mounted there',
}

/** A VaultPort over the transit engine of Vault or OpenBao. */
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
  { fetch, token: getToken, callTimeoutMs: timeoutMs }: VaultOptions,
  call: VaultCall,
  read: (data: JsonObject) => T,
): Promise<T> {
  const { action, key, signal, body } = call
  const send = (token: string) =>
    callVault(fetch, {
      doing: doing(call),
      server: key,
      path: `${key.mount}/${action}/${key.name}`,
      token,
      ...(body && { body }),
      member: 'data',
      read,
      refusals: REFUSALS,
      signal,
      timeoutMs,
    })
  const token = await getToken(signal)
  try {
    return await send(token)
  } catch (thrown) {
    const next = getVaultStatus(thrown) === 403 ? await getToken(signal, token) : token
    if (next === token) throw thrown
    return send(next)
  }
}

/** Extracts the versions of a transit key that may verify. */
function toPublicKey(data: JsonObject): VaultPublicKey & { deleted: boolean } {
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

function listOlder(keys: JsonObject, oldest: JsonValue, latest: number) {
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

function toVerdict(data: JsonObject): boolean {
  const valid = getOwn(data, 'valid')
  if (typeof valid === 'boolean') return valid
  throw new VaultResponseError('it does not say whether the signature is valid')
}
