import type { ClusterApi } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { discard } from '#shared/http/body.ts'
import type { FetchPort } from '#shared/ports.ts'
import { readTokenFile } from '../login/token-file.ts'
import { getFetch, type Platform } from '../ports.ts'
import { readVariable } from '../variables.ts'

/** A proxy such as Rancher has tokens that are no JSON Web Tokens. */
const BEARER = { name: 'token', pattern: /^[\x21-\x7e]+$/ }

/** Gives the present token of a login. `wasRefused` says that the API server has just refused it. */
export type TokenSource = (signal: AbortSignal, wasRefused: boolean) => Promise<string>

/** One login at a cluster's API server. */
export interface OpenLogin {
  server: string
  /** Throws if the credential is not available. It is to be called for each request. */
  token: (signal: AbortSignal) => Promise<string>
  /** It trusts the cluster's CA, and sends a refused request once more if there is a newer token. */
  fetch: FetchPort
}

/** Opens `api`, `events`, `pullSecrets` or `controller`. Nothing is read before the first request. */
export function openLogin(login: ClusterApi, platform: Platform): OpenLogin {
  const source = createTokenSource(login, platform)
  const read: TokenSource = async (...call) => {
    const token = await source(...call)
    // A runtime would quote an invalid header in its error.
    if (BEARER.pattern.test(token)) return token
    const message = 'the token of the cluster contains invalid characters'
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const send = fetchTrusting(login, platform)
  const fetch: FetchPort = async (url, init) => {
    const response = await send(url, init)
    if (response.status !== 401 && response.status !== 403) return response
    // If no token can be read, the refusal stands.
    const token = await read(init.signal ?? new AbortController().signal, true).catch(() => '')
    const authorization = `Bearer ${token}`
    if (token === '' || authorization === init.headers?.authorization) return response
    discard(response)
    return send(url, { ...init, headers: { ...init.headers, authorization } })
  }
  return { server: login.server, token: (signal) => read(signal, false), fetch }
}

function createTokenSource(login: ClusterApi, platform: Platform): TokenSource {
  const { eks, tokenFile, tokenEnv = '' } = login
  if (tokenFile !== undefined) return createFileTokens(tokenFile)
  if (eks === undefined) return (...call) => readVariable(platform, tokenEnv, ...call)
  let source: TokenSource | undefined
  return async (...call) => {
    const { createEksTokens } = await import('../aws/eks.ts')
    source ??= createEksTokens(eks, platform)
    return source(...call)
  }
}

/** While the file is being replaced, and so is missing or empty, the last token serves. */
function createFileTokens(file: string): TokenSource {
  let last: string | undefined
  return async () => {
    try {
      last = await readTokenFile(file, "the login's tokenFile", BEARER)
    } catch (thrown) {
      if (last === undefined) throw thrown
    }
    return last
  }
}

/** A fetch that trusts the cluster's private CA, if it has one. */
function fetchTrusting({ ca }: ClusterApi, platform: Platform): FetchPort {
  const { trustingFetch } = platform
  if (ca === undefined) return getFetch(platform)
  let made: Promise<FetchPort> | undefined
  return async (url, init) => {
    if (trustingFetch === undefined) {
      throw new AdmissionError(
        'CLUSTER_REFUSED',
        'this platform trusts only public CAs, but the cluster uses a private CA',
      )
    }
    made ??= trustingFetch(ca)
    return (await made)(url, init)
  }
}
