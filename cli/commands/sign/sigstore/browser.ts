import { spawn } from 'node:child_process'
import { createServer, type Server } from 'node:http'
import * as oauth from 'oauth4webapi'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { AdmissionError } from '#shared/errors.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import { SIGNING_CALL_MS } from '#shared/limits/signing.ts'
import { abortAfter, withTimeout } from '#shared/timeout.ts'
import type { IdentityOptions } from '../options.ts'
import { readSecret } from '../secrets.ts'
import { serviceError } from './call.ts'
import { serviceUrl } from './instance.ts'

/** Timeout of a browser login, milliseconds: long enough to enter a second factor. */
const BROWSER_LOGIN_MS = 300_000

const SERVICE = 'the OIDC issuer'

/** The redirect URL that Sigstore's issuer accepts for its client. Port 0 picks a free port. */
const REDIRECT = 'http://localhost:0/auth/callback'

const OPENERS: Readonly<Record<string, readonly string[]>> = {
  darwin: ['open'],
  win32: ['rundll32', 'url.dll,FileProtocolHandler'],
}

/**
 * An identity token by the authorization code flow with PKCE, redirected to a port of this machine
 * (RFC 8252). Throws AdmissionError.
 */
export async function logInWithBrowser(
  io: Io,
  issuer: string,
  options: IdentityOptions,
): Promise<string> {
  const redirect = parseRedirect(options.oidcRedirectUrl ?? REDIRECT)
  const server = createServer()
  const port = await listenLocally(server, Number(redirect.port || 80)).catch(() => {
    throw badInput(`cannot listen on ${redirect.host} for the login`)
  })
  redirect.port = String(port)
  try {
    return await logIn(io, new URL(issuer), { server, redirect }, options)
  } catch (thrown) {
    throw thrown instanceof AdmissionError ? thrown : serviceError(SERVICE, issuer, why(thrown))
  } finally {
    await closeServer(server)
  }
}

async function logIn(
  io: Io,
  issuer: URL,
  { server, redirect }: { server: Server; redirect: URL },
  { oidcClientId = 'sigstore', oidcClientSecretFile: secretFile }: IdentityOptions,
): Promise<string> {
  const client = { client_id: oidcClientId }
  const authentication =
    secretFile === undefined
      ? oauth.None()
      : oauth.ClientSecretBasic(await readSecret(io, '--oidc-client-secret-file', secretFile))
  const http = {
    signal: () => abortAfter(SIGNING_CALL_MS, io.signal),
    // `serviceUrl` decides, and allows plain HTTP on this machine only.
    [oauth.allowInsecureRequests]: true,
  }
  const provider = await oauth.processDiscoveryResponse(
    issuer,
    await oauth.discoveryRequest(issuer, http),
  )
  const { authorization_endpoint: page = '', token_endpoint: exchange = '' } = provider
  for (const url of [page, exchange]) serviceUrl(url.split('?')[0], "the issuer's login", 'secret')
  const verifier = oauth.generateRandomCodeVerifier()
  const [state, nonce] = [oauth.generateRandomState(), oauth.generateRandomNonce()]
  const url = new URL(page)
  for (const [name, value] of Object.entries({
    ...client,
    response_type: 'code',
    scope: 'openid email',
    redirect_uri: redirect.href,
    code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
    code_challenge_method: 'S256',
    state,
    nonce,
  })) {
    url.searchParams.set(name, value)
  }
  const called = callback(server, redirect, state)
  io.err(`Log in at this address, if no browser opens it:\n  ${url.href}\n`)
  openBrowser(url, io.env)
  const late = () =>
    badInput(`the browser login timed out after ${BROWSER_LOGIN_MS / 1000} seconds`)
  const params = await withTimeout(io.signal, BROWSER_LOGIN_MS, 'login', () => called, late)
  const response = await oauth.authorizationCodeGrantRequest(
    provider,
    client,
    authentication,
    oauth.validateAuthResponse(provider, client, params, state),
    redirect.href,
    verifier,
    http,
  )
  const checks = { expectedNonce: nonce, requireIdToken: true }
  const tokens = await oauth.processAuthorizationCodeResponse(provider, client, response, checks)
  return tokens.id_token ?? ''
}

/** The parameters of the redirect. Any page can call this port, so calls without the state are ignored. */
function callback(server: Server, redirect: URL, state: string): Promise<URLSearchParams> {
  return new Promise((resolve) => {
    server.on('request', ({ url = '' }, response) => {
      const [pathname, query] = url.split(/\?(.*)/s)
      const params = new URLSearchParams(query)
      const isOurs = pathname === redirect.pathname && params.get('state') === state
      response.writeHead(isOurs ? 200 : 404, { 'content-type': 'text/plain; charset=utf-8' })
      response.end(isOurs ? 'Close this page and return to countersign.\n' : '', () => {
        if (isOurs) resolve(params)
      })
    })
  })
}

function openBrowser(url: URL, env: Io['env']): void {
  const [program = 'xdg-open', ...args] = env.BROWSER
    ? [env.BROWSER]
    : (OPENERS[process.platform] ?? [])
  // If no browser starts, the user opens the printed address.
  spawn(program, [...args, url.href], { env, stdio: 'ignore', detached: true })
    .on('error', () => undefined)
    .unref()
}

function parseRedirect(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url?.protocol === 'http:' && ['localhost', '127.0.0.1'].includes(url.hostname)) return url
  throw badInput('--oidc-redirect-url must start with http://localhost or http://127.0.0.1')
}

/** The library keeps tokens in `cause`, never in its messages. */
function why(thrown: unknown): string {
  if (
    thrown instanceof oauth.AuthorizationResponseError ||
    thrown instanceof oauth.ResponseBodyError
  ) {
    return `refused the login (${thrown.error})`
  }
  const code = thrown instanceof TypeError ? describeNetworkCode(thrown.cause) : ''
  if (code !== '') return `connection failed${code}`
  return thrown instanceof Error ? thrown.message : 'the login failed'
}
