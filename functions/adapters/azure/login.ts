import type { AzureLogin } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { AwsPlatform } from '../aws/client.ts'
import type { ExpiringCredential } from '../login/cache.ts'
import { type CloudCall, getLifetime, readToken } from '../login/call.ts'
import type { LoginCodes } from '../login/codes.ts'
import { readTokenFile } from '../login/token-file.ts'
import type { Read } from '../registry-credentials/keychain.ts'
import { getAzureCloud } from './clouds.ts'

export interface EntraOptions {
  call: CloudCall
  /** The codes that `call` throws too. */
  codes: LoginCodes
  /** Epoch milliseconds. */
  now: () => number
  platform: AwsPlatform
  signal: AbortSignal
}

/** A login with the values of its variables. A rotated secret makes it a different one. */
export interface EntraClient extends Pick<AzureLogin, 'cloud'> {
  /** Directory (tenant) id, or a domain of it. */
  tenant: string
  clientId: string
  proof:
    | { kind: 'secret'; secret: string }
    | { kind: 'file'; path: string; variable: string }
    | { kind: 'aws-role' }
}

/** Throws as `read` does, and `CONFIG_INVALID` for a malformed tenant. */
export async function readEntraClient(login: AzureLogin, read: Read): Promise<EntraClient> {
  const [tenant, clientId, proof] = await Promise.all([
    read(login.tenantEnv),
    read(login.clientIdEnv),
    readProof(login, read),
  ])
  // The tenant goes into a URL path, so it must not be able to alter that path.
  if (!/^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,253}[A-Za-z0-9])?$/.test(tenant)) {
    throw new AdmissionError('CONFIG_INVALID', 'the Azure tenant is neither an id nor a domain')
  }
  return { ...(login.cloud && { cloud: login.cloud }), tenant, clientId, proof }
}

async function readProof(
  { clientSecretEnv, tokenFileEnv: variable }: AzureLogin,
  read: Read,
): Promise<EntraClient['proof']> {
  if (clientSecretEnv !== undefined) return { kind: 'secret', secret: await read(clientSecretEnv) }
  if (variable !== undefined) return { kind: 'file', path: await read(variable), variable }
  return { kind: 'aws-role' }
}

/**
 * Gets an access token for a resource such as `https://vault.azure.net`. Throws like a CloudCall,
 * and `CONFIG_INVALID` if there is no token file or no AWS role.
 */
export async function getEntraToken(
  client: EntraClient,
  resource: string,
  options: EntraOptions,
): Promise<ExpiringCredential> {
  const url = `https://${getAzureCloud(client).authority}/${client.tenant}/oauth2/v2.0/token`
  const requestedAt = options.now()
  const form = new URLSearchParams({
    grant_type: 'client_credentials',
    client_id: client.clientId,
    ...(await getProofFields(client, options)),
    scope: `${resource}/.default`,
  })
  const answer = await options.call(url, form, options.signal)
  const token = readToken(answer, 'access_token', url, options.codes)
  return { credential: { kind: 'token', token }, expiresAt: requestedAt + getLifetime(answer) }
}

async function getProofFields(
  client: EntraClient,
  { platform, signal, codes }: EntraOptions,
): Promise<Record<string, string>> {
  const { proof } = client
  if (proof.kind === 'secret') return { client_secret: proof.secret }
  const type = { client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer' }
  if (proof.kind === 'file')
    return { ...type, client_assertion: await readTokenFile(proof.path, proof.variable) }
  const { getWebIdentityToken } = await import('../aws/web-identity.ts')
  const { audience } = getAzureCloud(client)
  return { ...type, client_assertion: await getWebIdentityToken(audience, platform, signal, codes) }
}
