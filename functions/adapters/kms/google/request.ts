import type { GoogleKms } from '#shared/deployment/config.ts'
import { readStart } from '#shared/http/body.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import { tryParseObject } from '#shared/json/try-parse.ts'
import { isRecord } from '#shared/json.ts'
import { KMS_CALL_TIMEOUT_MS } from '#shared/limits/kms.ts'
import { MIB } from '#shared/limits/units.ts'
import type { FetchInit } from '#shared/ports.ts'
import { getErrorName } from '../../aws/errors.ts'
import { parseFields } from '../../google/credentials.ts'
import { logInToGoogle } from '../../google/login.ts'
import type { GooglePlatform } from '../../google/token.ts'
import { CredentialCache } from '../../login/cache.ts'
import { isRefusedLogin } from '../../login/codes.ts'
import { getFetch } from '../../ports.ts'
import { readVariable } from '../../variables.ts'
import { callKms, type KmsFailure, toLoginError, unavailable } from '../call.ts'

/** A response of Cloud KMS, bytes: a full page of versions takes under half of this. */
const MAX_RESPONSE_BYTES = MIB

export interface CloudKmsRequest<T> {
  /** For messages. */
  doing: string
  /** The IAM permission that the call needs, for messages. */
  permission: string
  /** What follows `/v1/`. */
  path: string
  /** Makes the request a POST. */
  body?: object
  /** The timeout of one attempt. Defaults to `KMS_CALL_TIMEOUT_MS`. */
  timeoutMs?: number
  /** Reads a 200 response. Throws `InvalidResponseError`. */
  read(answer: Record<string, unknown>): T
}

/** Throws as `callKms` does, and `CONFIG_INVALID` if there is no login. */
export type CloudKmsCall = <T>(request: CloudKmsRequest<T>, signal: AbortSignal) => Promise<T>

/** A 200 response that is damaged, or not from Cloud KMS. */
export class InvalidResponseError extends Error {}

class StatusError extends Error {
  readonly status: number
  /** Google's names for the error, from the general to the specific. */
  readonly codes: readonly string[]

  constructor(status: number, codes: readonly string[]) {
    super(['HTTP', status, ...codes].join(' '))
    this.status = status
    this.codes = codes
  }
}

/** Calls the REST API. The token goes to the configured endpoint alone: no redirect is followed. */
export function createCloudKmsCall(settings: GoogleKms, platform: GooglePlatform): CloudKmsCall {
  const { endpoint = 'https://cloudkms.googleapis.com' } = settings
  const { now = Date.now } = platform
  let cache = new CredentialCache(now, platform.sharesQuestions)
  const logIn = (signal: AbortSignal, wasRefused: boolean) => {
    const read = (name: string) => readVariable(platform, name, signal, wasRefused)
    return logInToGoogle(settings, { use: 'kms', platform, cache, read, signal })
  }
  return async ({ doing, permission, path, body, timeoutMs, read }, signal) => {
    const { token, quotaProject } = await logIn(signal, false)
      .catch((thrown: unknown) => {
        // A stored key may have been rotated. If it was not, the cached refusal is thrown again.
        if (isRefusedLogin(thrown)) return logIn(signal, true)
        throw thrown
      })
      .catch((thrown: unknown) => {
        throw toLoginError(thrown, `${doing}: could not log in`)
      })
    const init: FetchInit = {
      redirect: 'manual',
      headers: {
        authorization: `Bearer ${token}`,
        ...(quotaProject && { 'x-goog-user-project': quotaProject }),
        ...(body && { 'content-type': 'application/json' }),
      },
      ...(body ? { method: 'POST', body: JSON.stringify(body) } : { method: 'GET' }),
    }
    return callKms({
      doing,
      signal,
      timeoutMs: timeoutMs ?? KMS_CALL_TIMEOUT_MS,
      describe: (thrown) => describeFailure(thrown, permission),
      async send(either) {
        const url = `${endpoint}/v1/${path}`
        const response = await getFetch(platform)(url, { ...init, signal: either })
        const reader = { signal: either, onBytes() {} }
        const bytes = await readStart(response, MAX_RESPONSE_BYTES, reader)
        if (response.status === 200) return read(parseAnswer(bytes))
        // A revoked token would otherwise be sent until it expires.
        if (response.status === 401) cache = new CredentialCache(now, platform.sharesQuestions)
        throw new StatusError(response.status, listErrorCodes(bytes))
      },
    })
  }
}

function parseAnswer(bytes: Uint8Array): Record<string, unknown> {
  const answer = tryParseObject(bytes)
  if (answer !== undefined) return answer
  throw new InvalidResponseError('it is too large, or not a JSON object')
}

/** The codes in an error (https://google.aip.dev/193). Its free text may echo the request. */
function listErrorCodes(bytes: Uint8Array): string[] {
  const { error } = parseFields(new TextDecoder().decode(bytes))
  if (!isRecord(error)) return []
  const listRecords = (list: unknown) => (Array.isArray(list) ? list.filter(isRecord) : [])
  const [detail] = listRecords(error.details)
    .map(({ reason, violations }) => reason ?? listRecords(violations)[0]?.type)
    .filter(Boolean)
  return [error.status, detail].filter(
    (code): code is string => typeof code === 'string' && /^[A-Z_]{1,60}$/.test(code),
  )
}

function describeFailure(thrown: unknown, permission: string): KmsFailure {
  if (thrown instanceof StatusError) return describeStatus(thrown, permission)
  // Google advises a second try after a wrong checksum.
  if (thrown instanceof InvalidResponseError)
    return unavailable(`invalid response, ${thrown.message}`, true)
  if (['TimeoutError', 'AbortError'].includes(getErrorName(thrown)))
    return unavailable('no response in time', false)
  return unavailable(`the connection failed${describeNetworkCode(thrown)}`, true)
}

function describeStatus({ status, codes, message }: StatusError, permission: string): KmsFailure {
  if (status < 300) return unavailable(`invalid response (${message})`, false)
  if (status < 400) return unavailable(`a redirect is not followed (${message})`, false)
  if (status === 429) return unavailable(`Cloud KMS throttles (${message})`, true)
  if (status >= 500 || status === 408) return unavailable(message, true)
  // A proxy or a firewall may answer in its place, and knows nothing of the key.
  if (codes.length === 0) return unavailable(`${message}, which is not from Cloud KMS`, false)
  const reasons: Record<string, string> = {
    FAILED_PRECONDITION: 'the version is not enabled, or the key is not for signing',
    NOT_FOUND: 'no such key or version',
    PERMISSION_DENIED: `permission denied, or no such key; grant the login ${permission} on it`,
    SERVICE_DISABLED: 'the Cloud KMS API is not enabled in the project',
    UNAUTHENTICATED: 'the access token was not accepted',
  }
  const known = codes.map((code) => reasons[code]).findLast(Boolean)
  return { code: 'KMS_REFUSED', reason: known ? `${known} (${message})` : message, retry: false }
}
