import type { Bytes } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { type CallContext, withoutLimits } from '#shared/http/context.ts'
import {
  createGuardedFetch,
  type GuardedFetchOptions,
  type GuardedResponse,
} from '#shared/http/fetch.ts'
import { MAX_MANIFEST_BYTES } from '#shared/limits/registry.ts'
import { SIGNING_TRIES } from '#shared/limits/signing.ts'
import type { CredentialsPort, FetchPort } from '#shared/ports.ts'
import { createAuth } from '#shared/registry/auth.ts'
import { describeErrorCode, REGISTRY_CODES } from '#shared/registry/errors.ts'
import { withOwnListeners } from '#shared/timeout.ts'

/** One registry request of a signer, milliseconds: enough to upload a large SBOM over a slow line. */
const PUSH_TIMEOUT_MS = 120_000

/** A repository to push to, with credentials if the registry requires them. */
export interface PushTarget {
  /** Base URL of the registry, such as `http://127.0.0.1:5000`. */
  url: string
  repository: string
  login?: { username: string; password: string } | CredentialsPort
  /** Other hosts that its token service may be at. */
  tokenHosts?: readonly string[]
  fetch?: FetchPort
  signal?: AbortSignal
}

/** A request to a registry during a push. */
export interface PushRequest {
  method: 'GET' | 'POST' | 'PUT'
  /** Below `/v2/<repository>/`, or an upload's own URL. */
  path: string | URL
  headers?: Readonly<Record<string, string>>
  body?: Uint8Array
  /** A redirect to another origin is not followed. GHCR sends calls that it lacks to its website. */
  staysOnOrigin?: boolean
}

type Connection = (request: PushRequest) => Promise<GuardedResponse>

/** A target keeps its token from one request to the next. */
const connections = new WeakMap<PushTarget, Connection>()

/**
 * Sends a request with the guards of the registry client, and logs in for pushing when challenged.
 * Throws as a `GuardedFetch` does, and `REGISTRY_UNAUTHORIZED` if no login can be had.
 */
export function send(target: PushTarget, request: PushRequest): Promise<GuardedResponse> {
  const connection = connections.get(target) ?? connect(target)
  connections.set(target, connection)
  return connection(request)
}

/** Throws unless the response is a success. */
export function expectSuccess(response: GuardedResponse, doing: string): void {
  const { status } = response
  if (status >= 200 && status < 300) return
  const said = `could not ${doing}: the registry answered ${status}${describeErrorCode(response)}`
  if (status !== 401 && status !== 403) throw new AdmissionError('REGISTRY_RESPONSE_INVALID', said)
  throw new AdmissionError('REGISTRY_UNAUTHORIZED', `${said}; log in with push permission`)
}

function connect(target: PushTarget): Connection {
  const { url: base, repository, tokenHosts = [], signal = new AbortController().signal } = target
  const { host, origin, protocol } = new URL(base)
  const hosts = [host, ...tokenHosts]
  const plainHttpHosts = protocol === 'http:' ? hosts : []
  const addresses = createAddressPolicy('REGISTRY_FORBIDDEN_ADDRESS', {
    allowedHosts: hosts,
    plainHttpHosts,
  })
  const guards: GuardedFetchOptions = {
    fetch: target.fetch ?? ((url, init) => fetch(url, init)),
    now: Date.now,
    random: Math.random,
    codes: REGISTRY_CODES,
    addresses,
    tries: SIGNING_TRIES,
    callTimeoutMs: PUSH_TIMEOUT_MS,
  }
  const context = withoutLimits(signal)
  const auth = createAuth({
    fetch: createGuardedFetch(guards),
    addresses,
    now: Date.now,
    tokenHosts: { [host]: tokenHosts },
    actions: 'pull,push',
  })(context, getCredentials(target))
  const where = { host, repository }
  return async (request) => {
    const url = new URL(request.path, `${base}/v2/${repository}/`)
    const attempt = (authorization: string | undefined) =>
      guarded(request, url, authorization, guards, context)
    // An upload may continue at a storage service, which must not receive the credentials.
    if (url.origin !== origin) return attempt(undefined)
    const authorization = await auth.authorization(where)
    const first = await attempt(authorization)
    if (first.status !== 401 || first.url.origin !== origin) return first
    return attempt(await auth.renew(where, authorization, first.headers.get('www-authenticate')))
  }
}

/** The guarded fetch supports only GET, so the method and body are set in the fetch below it. */
function guarded(
  { method, headers = {}, body, staysOnOrigin = false }: PushRequest,
  url: URL,
  authorization: string | undefined,
  guards: GuardedFetchOptions,
  context: CallContext,
): Promise<GuardedResponse> {
  // The cast is needed because the DOM type rejects buffers that may be shared.
  const written = { method, ...(body !== undefined && { body: body as Bytes }) }
  const fetch: FetchPort = (address, init) => guards.fetch(address, { ...init, ...written })
  const what = `${method} ${url.host}${url.pathname}`
  const request = { url, what, headers, authorization, staysOnOrigin, maxBytes: MAX_MANIFEST_BYTES }
  const signal = withOwnListeners(context.signal)
  return createGuardedFetch({ ...guards, fetch })(request, { ...context, signal })
}

function getCredentials({ login }: PushTarget): CredentialsPort {
  if (typeof login === 'function') return login
  return async () => login && { kind: 'basic', ...login }
}
