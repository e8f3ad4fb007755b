import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { parseSecretJson } from '#cli/common/logins/credential-helpers.ts'
import { fieldAt } from '#shared/json/fields.ts'
import type { IdentityOptions } from '../options.ts'
import { readSecret } from '../secrets.ts'
import { callService, serviceError } from './call.ts'
import { serviceUrl } from './instance.ts'

/** Gets an OIDC identity token for Fulcio. A long run asks again, since tokens last minutes. */
export type IdentitySource = () => Promise<string>

/**
 * Picks the first available token source: a file, `SIGSTORE_ID_TOKEN`, GitHub Actions, or a browser
 * if there is a terminal. Throws `CommandError` if there is none.
 */
export function findTokenSource(
  io: Io,
  options: IdentityOptions,
): (issuer: string | undefined) => IdentitySource {
  const known = options.browser ? undefined : withoutBrowser(io, options)
  if (known !== undefined) return () => async () => checked((await known()).trim())
  if (!options.browser && io.ask === undefined) {
    const hint = io.env.GITHUB_ACTIONS
      ? 'give the job the permission id-token: write'
      : 'set SIGSTORE_ID_TOKEN, or give --identity-token-file or --browser'
    throw badInput(`no --key, and no identity for keyless signing: ${hint}`)
  }
  return (issuer) => {
    if (issuer === undefined) throw badInput('a login in the browser needs --oidc-issuer')
    serviceUrl(issuer, 'the OIDC issuer', 'secret')
    return async () => {
      const { logInWithBrowser } = await import('./browser.ts')
      return checked(await logInWithBrowser(io, issuer, options))
    }
  }
}

function withoutBrowser(
  io: Io,
  { identityTokenFile }: IdentityOptions,
): IdentitySource | undefined {
  if (identityTokenFile !== undefined) {
    // A file is read anew, since Kubernetes and SPIFFE rotate theirs. A pipe is empty by then.
    let last = ''
    return async () => {
      last = (await readSecret(io, '--identity-token-file', identityTokenFile)) || last
      return last
    }
  }
  const { SIGSTORE_ID_TOKEN: token } = io.env
  if (token) return async () => token
  const { ACTIONS_ID_TOKEN_REQUEST_URL: url, ACTIONS_ID_TOKEN_REQUEST_TOKEN: bearer } = io.env
  return url && bearer ? () => tokenOfActions(url, bearer, io.signal) : undefined
}

async function tokenOfActions(address: string, bearer: string, signal: AbortSignal) {
  const service = 'the token service of GitHub Actions'
  serviceUrl(address.split('?')[0], service, 'secret')
  const url = new URL(address)
  url.searchParams.set('audience', 'sigstore')
  const response = await callService({
    service,
    url: url.href,
    headers: { accept: 'application/json' },
    authorization: `Bearer ${bearer}`,
    signal,
  })
  const token = fieldAt(parseSecretJson(Buffer.from(response).toString()), 'value')
  if (typeof token === 'string') return token
  throw serviceError(service, address, 'answered without a token')
}

/** The token's signature is not verified: that is for Fulcio. */
function readClaims(token: string) {
  const [, payload] = /^[\w-]+\.([\w-]+)\.[\w-]+$/.exec(token) ?? []
  return parseSecretJson(Buffer.from(payload ?? '', 'base64url').toString())
}

/** Whether Fulcio refuses such a token depends on how it is set up for the issuer. */
export function hasUnverifiedEmail(token: string): boolean {
  const claims = readClaims(token)
  return Boolean(fieldAt(claims, 'email')) && String(fieldAt(claims, 'email_verified')) !== 'true'
}

/** Names the errors for which every Fulcio would only call the token "invalid". */
function checked(token: string): string {
  const claims = readClaims(token)
  const [subject, email, expiry] = ['sub', 'email', 'exp'].map((name) => fieldAt(claims, name))
  if (!subject && !email) throw badInput('the identity token is not a JWT with a subject')
  if (typeof expiry === 'number' && expiry > 0 && expiry * 1000 < Date.now()) {
    throw badInput(`the identity token expired at ${new Date(expiry * 1000).toISOString()}`)
  }
  return token
}
