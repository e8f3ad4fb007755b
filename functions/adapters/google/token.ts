import { getOwn, type JsonObject } from '#shared/json.ts'
import { createCloudCall, getLifetime, readToken } from '../login/call.ts'
import type { LoginCodes } from '../login/codes.ts'
import { getFetch, type Platform } from '../ports.ts'
import { signAssertion } from './assertion.ts'
import {
  type ExternalAccount,
  type GoogleCredentials,
  type Impersonation,
  invalid,
  parseFields,
} from './credentials.ts'
import { readFile } from './environment.ts'
import { askMetadataServer } from './metadata.ts'

export type GooglePlatform = Pick<Platform, 'env' | 'secrets' | 'fetch' | 'now' | 'sharesQuestions'>

export interface AccessToken {
  token: string
  /** Epoch milliseconds. */
  expiresAt: number
}

interface TokenRequest {
  scopes: readonly string[]
  platform: GooglePlatform
  signal: AbortSignal
  codes: LoginCodes
}

const OAUTH_URL = 'https://oauth2.googleapis.com/token'

/** What Google's SDKs ask for when the token only serves to impersonate a service account. */
const IMPERSONATION_SCOPES = ['https://www.googleapis.com/auth/cloud-platform']

/** Throws `CONFIG_INVALID` for credentials that cannot be used, and otherwise like a CloudCall. */
export async function getAccessToken(
  credentials: GoogleCredentials,
  request: TokenRequest,
): Promise<AccessToken> {
  const { scopes, platform, signal, codes } = request
  const { now = Date.now } = platform
  const network = { fetch: getFetch(platform), now, codes }
  const requestedAt = now()
  const scope = scopes.join(' ')
  const read = (answer: JsonObject, what: string) => ({
    token: readToken(answer, 'access_token', what, codes),
    expiresAt: requestedAt + getLifetime(answer),
  })
  const grant = async (url: string, form: Record<string, string>) =>
    read(await createCloudCall(network)(url, new URLSearchParams(form), signal), url)
  switch (credentials.kind) {
    case 'token':
      return { token: credentials.token, expiresAt: Number.POSITIVE_INFINITY }
    case 'metadata':
      return read(
        await askMetadataServer(credentials.host, scopes, network, signal),
        credentials.host,
      )
    case 'key':
      return grant(OAUTH_URL, {
        grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer',
        assertion: await signAssertion(credentials, { aud: OAUTH_URL, scope }, requestedAt),
      })
    case 'user':
      // A user's token has the scopes that were granted at the login.
      return grant(OAUTH_URL, {
        grant_type: 'refresh_token',
        client_id: credentials.clientId,
        client_secret: credentials.clientSecret,
        refresh_token: credentials.refreshToken,
      })
    case 'external':
      return grant(credentials.tokenUrl, {
        grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
        audience: credentials.audience,
        scope,
        requested_token_type: 'urn:ietf:params:oauth:token-type:access_token',
        subject_token: await getSubjectToken(credentials, request, requestedAt),
        subject_token_type: credentials.subjectTokenType,
      })
    case 'impersonation':
      return impersonate(credentials, request)
  }
}

/** A file is read anew each time, because the kubelet replaces a projected token. */
async function getSubjectToken(
  { subject, audience }: ExternalAccount,
  { platform, codes }: TokenRequest,
  now: number,
): Promise<string> {
  if (subject === 'aws')
    return (await import('./aws-identity.ts')).signAwsIdentity(audience, platform, now, codes)
  const what = `the token file ${subject.file}`
  const text = await readFile(subject.file, what)
  const token = subject.field === undefined ? text.trim() : parseFields(text)[subject.field]
  if (typeof token === 'string' && token !== '') return token
  throw invalid(what, 'has no token')
}

async function impersonate(
  { url, caller, delegates }: Impersonation,
  request: TokenRequest,
): Promise<AccessToken> {
  const { scopes, platform, signal, codes } = request
  const { now = Date.now } = platform
  const { token } = await getAccessToken(caller, { ...request, scopes: IMPERSONATION_SCOPES })
  const post = {
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ scope: scopes, delegates }),
  }
  const answer = await createCloudCall({ fetch: getFetch(platform), now, codes })(url, post, signal)
  const expireTime = getOwn(answer, 'expireTime')
  // A token without a valid expiry is used once.
  const expiresAt = (typeof expireTime === 'string' && Date.parse(expireTime)) || now()
  return { token: readToken(answer, 'accessToken', url, codes), expiresAt }
}
