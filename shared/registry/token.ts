import { AdmissionError } from '../errors.ts'
import type { BreakerTarget, CallContext } from '../http/context.ts'
import type { GuardedFetch, GuardedRequest } from '../http/fetch.ts'
import type { JsonObject } from '../json.ts'
import {
  MAX_REGISTRY_TOKEN_TTL_MS,
  MAX_TOKEN_BYTES,
  REGISTRY_TOKEN_TTL_MS,
} from '../limits/registry.ts'
import { describeErrorCode } from './errors.ts'
import { brokenResponse, tryParseObject } from './intact.ts'
import { getMember } from './json-object.ts'

/** The longest name of a token service in the circuit breaker and the seal. Any registry can choose it. */
const MAX_SERVICE_NAME_CHARS = 300

/** A token is given up this long before it expires, so that it lasts for the requests it was fetched for. */
const REGISTRY_TOKEN_SLACK_MS = 10_000

/** A request to a token service. */
export interface TokenRequest {
  realm: URL
  service: string | undefined
  scopes: readonly string[]
  /** `host/repository` that the token is for. */
  repository: string
  /** Authorization header for the GET form. */
  basic: string | undefined
  /** OAuth2 refresh token: the POST form. */
  refreshToken: string | undefined
}

/**
 * A token and when to stop using it (epoch milliseconds). Throws `REGISTRY_UNAUTHORIZED` for any
 * status but 200, `REGISTRY_UNREACHABLE` for an answer that is no JSON object, and
 * `REGISTRY_RESPONSE_INVALID` when the token is missing or not a valid header value.
 */
export async function fetchToken(
  request: TokenRequest,
  fetch: GuardedFetch,
  context: CallContext,
  now: () => number,
): Promise<{ token: string; expiresAt: number }> {
  const what = `token service ${request.realm.host}`
  const askedAt = now()
  const [registry] = request.repository.split('/')
  const response = await fetch({ ...toHttp(request), target: targetOf(request), registry }, context)
  const { status } = response
  if (status !== 200) {
    const said = `${status}${describeErrorCode(response)}`
    const sentLogin = request.basic !== undefined || request.refreshToken !== undefined
    const rejected = status === 401 && sentLogin ? 'rejected the login and ' : ''
    throw new AdmissionError('REGISTRY_UNAUTHORIZED', `${what} ${rejected}answered ${said}`, {
      host: request.realm.host,
      status,
    })
  }
  const body = tryParseObject(response)
  if (body === undefined) throw brokenResponse(response, what, 'token')
  const token = getMember(body, 'access_token') || getMember(body, 'token')
  if (typeof token !== 'string' || !/^[\x21-\x7e]+$/.test(token)) {
    throw new AdmissionError('REGISTRY_RESPONSE_INVALID', `${what} answered without a token`)
  }
  return { token, expiresAt: askedAt + lifetimeOf(body) - REGISTRY_TOKEN_SLACK_MS }
}

/** The path is part of the name, because a token service often shares the host of its registry. */
function targetOf({ realm, repository }: TokenRequest): BreakerTarget {
  const pingUrl = new URL(realm)
  pingUrl.search = ''
  return {
    service: `${realm.host}${realm.pathname}`.slice(0, MAX_SERVICE_NAME_CHARS),
    repository,
    pingUrl,
  }
}

function toHttp(request: TokenRequest): GuardedRequest {
  const { service, scopes, refreshToken, basic } = request
  const params = service === undefined ? {} : { service }
  const url = new URL(request.realm)
  if (refreshToken !== undefined) {
    const grant = { grant_type: 'refresh_token', client_id: 'countersign' }
    const form = new URLSearchParams({
      ...grant,
      ...params,
      scope: scopes.join(' '),
      refresh_token: refreshToken,
    })
    return { url, post: form, maxBytes: MAX_TOKEN_BYTES }
  }
  for (const [name, value] of Object.entries(params)) url.searchParams.set(name, value)
  url.searchParams.delete('scope')
  for (const scope of scopes) url.searchParams.append('scope', scope)
  return { url, authorization: basic, maxBytes: MAX_TOKEN_BYTES }
}

/** The token's lifetime in milliseconds, counted from the request. */
function lifetimeOf(body: JsonObject): number {
  const seconds = getMember(body, 'expires_in')
  if (typeof seconds !== 'number' || seconds < 0) return REGISTRY_TOKEN_TTL_MS
  return Math.min(seconds * 1000, MAX_REGISTRY_TOKEN_TTL_MS)
}
