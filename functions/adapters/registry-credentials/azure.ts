import { AdmissionError } from '#shared/errors.ts'
import type { RegistryCredential } from '#shared/ports.ts'
import type { ExpiringCredential } from './cache.ts'
import { type CloudCall, getLifetime, readToken } from './cloud.ts'

/**
 * Lifetime of an Azure Container Registry refresh token, milliseconds: three hours, which the
 * response does not state.
 */
const AZURE_REFRESH_TOKEN_TTL_MS = 10_800_000

export interface AzureOptions {
  call: CloudCall
  /** Epoch milliseconds. */
  now: () => number
  /** Directory (tenant) id, or a domain of it. */
  tenant: string
  clientId: string
  clientSecret: string
}

/**
 * Gets the application's Entra ID access token for container registries. Throws `CONFIG_INVALID`
 * for a malformed tenant, and otherwise like a CloudCall.
 */
export async function getEntraToken(
  { call, now, tenant, clientId, clientSecret }: AzureOptions,
  signal: AbortSignal,
): Promise<ExpiringCredential> {
  // The tenant goes into a URL path, so it must not be able to alter that path.
  if (!/^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,253}[A-Za-z0-9])?$/.test(tenant)) {
    throw new AdmissionError('CONFIG_INVALID', 'the Azure tenant is neither an id nor a domain')
  }
  const url = `https://login.microsoftonline.com/${tenant}/oauth2/v2.0/token`
  const requestedAt = now()
  const form = new URLSearchParams({
    grant_type: 'client_credentials',
    client_id: clientId,
    client_secret: clientSecret,
    scope: 'https://containerregistry.azure.net/.default',
  })
  const answer = await call(url, form, signal)
  const token = readToken(answer, 'access_token', url)
  return { credential: { kind: 'token', token }, expiresAt: requestedAt + getLifetime(answer) }
}

/**
 * Exchanges the token from `getEntraToken` for one registry's refresh token, which its token
 * service accepts. Throws like a CloudCall.
 */
export async function getAzureCredentials(
  registry: string,
  { call, now, tenant }: AzureOptions,
  directory: () => Promise<RegistryCredential>,
  signal: AbortSignal,
): Promise<ExpiringCredential> {
  const url = `https://${registry}/oauth2/exchange`
  const granted = await directory()
  const form = new URLSearchParams({
    grant_type: 'access_token',
    service: registry,
    tenant,
    access_token: granted.kind === 'token' ? granted.token : '',
  })
  const requestedAt = now()
  const token = readToken(await call(url, form, signal), 'refresh_token', url)
  const expiresAt = requestedAt + AZURE_REFRESH_TOKEN_TTL_MS
  return { credential: { kind: 'identity', token }, expiresAt }
}
