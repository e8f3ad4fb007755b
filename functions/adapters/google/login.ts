import type { GoogleLogin } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { CredentialCache } from '../login/cache.ts'
import { KMS_LOGIN_CODES, REGISTRY_LOGIN_CODES } from '../login/codes.ts'
import { type GoogleCredentials, parseCredentials } from './credentials.ts'
import { findDefaultCredentials, getVariable } from './environment.ts'
import { METADATA_HOST } from './metadata.ts'
import { type GooglePlatform, getAccessToken } from './token.ts'

/** A token has the scopes of one use, so that what a registry receives cannot sign. */
const USES = {
  registry: {
    scopes: ['cloud-platform.read-only', 'devstorage.read_only'],
    section: 'the provider google in registries.credentials',
    codes: REGISTRY_LOGIN_CODES,
  },
  kms: { scopes: ['cloudkms'], section: 'kms.google', codes: KMS_LOGIN_CODES },
}

export interface LoginRequest {
  use: keyof typeof USES
  platform: GooglePlatform
  cache: CredentialCache
  /** Reads a variable that the config names. */
  read(name: string): Promise<string>
  signal: AbortSignal
}

/**
 * An access token for Artifact Registry or Cloud KMS. Throws `CONFIG_INVALID` if there are no
 * usable credentials, and otherwise like a CloudCall.
 */
export async function logInToGoogle(
  login: GoogleLogin,
  request: LoginRequest,
): Promise<{ token: string; quotaProject: string | undefined }> {
  const { use, platform, cache, signal } = request
  const credentials = await findCredentials(login, request)
  const { codes } = USES[use]
  const scopes = USES[use].scopes.map((name) => `https://www.googleapis.com/auth/${name}`)
  // The key includes the secret, so that a rotated one gets new tokens and no old refusal.
  const found = await cache.get(JSON.stringify([use, credentials]), signal, async () => {
    const { token, expiresAt } = await getAccessToken(credentials, {
      scopes,
      platform,
      signal,
      codes,
    })
    return { credential: { kind: 'token', token }, expiresAt }
  })
  return {
    token: found.kind === 'token' ? found.token : '',
    quotaProject: credentials.quotaProject,
  }
}

async function findCredentials(
  login: GoogleLogin,
  { use, platform: { env }, read }: LoginRequest,
): Promise<GoogleCredentials> {
  const { serviceAccountKeyEnv: variable, workloadIdentityProvider, metadataServer } = login
  if (variable !== undefined)
    return withImpersonation(parseCredentials(await read(variable), `variable ${variable}`), login)
  const found = await findDefaultCredentials(env)
  // Whoever runs a command with the deployment's config is not its workload, and acts as themselves.
  if (found !== undefined && (workloadIdentityProvider || metadataServer)) return found
  const credentials = found ?? findWorkload(login, env)
  if (credentials !== undefined) return withImpersonation(credentials, login)
  throw new AdmissionError(
    'CONFIG_INVALID',
    `no Google credentials: give ${USES[use].section} a login, set GOOGLE_APPLICATION_CREDENTIALS, or run "gcloud auth application-default login"`,
  )
}

function findWorkload(
  { workloadIdentityProvider, metadataServer }: GoogleLogin,
  env: GooglePlatform['env'],
): GoogleCredentials | undefined {
  if (workloadIdentityProvider !== undefined) {
    return {
      kind: 'external',
      tokenUrl: 'https://sts.googleapis.com/v1/token',
      audience: `//iam.googleapis.com/${workloadIdentityProvider}`,
      subjectTokenType: 'urn:ietf:params:aws:token-type:aws4_request',
      subject: 'aws',
    }
  }
  // The metadata server is asked only by choice: outside Google Cloud, anyone may answer for it.
  const host = getVariable(env, 'GCE_METADATA_HOST') ?? (metadataServer ? METADATA_HOST : undefined)
  return host === undefined ? undefined : { kind: 'metadata', host }
}

function withImpersonation(
  caller: GoogleCredentials,
  { impersonate }: GoogleLogin,
): GoogleCredentials {
  if (impersonate === undefined) return caller
  const url = `https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/${impersonate}:generateAccessToken`
  return { kind: 'impersonation', url, delegates: [], caller }
}
