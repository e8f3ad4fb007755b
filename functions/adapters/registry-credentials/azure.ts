import type { AzureLogin } from '#shared/deployment/config.ts'
import type { RegistryCredential } from '#shared/ports.ts'
import { type EntraOptions, getEntraToken, readEntraClient } from '../azure/login.ts'
import type { ExpiringCredential } from '../login/cache.ts'
import { readToken } from '../login/call.ts'
import type { Read } from './keychain.ts'

/**
 * Lifetime of an Azure Container Registry refresh token, milliseconds: three hours, which the
 * response does not state.
 */
const AZURE_REFRESH_TOKEN_TTL_MS = 10_800_000

/** The registries of all Azure clouds take tokens for this resource. */
const REGISTRY_RESOURCE = 'https://containerregistry.azure.net'

export interface AzureOptions extends EntraOptions {
  read: Read
  cached(key: string, obtain: () => Promise<ExpiringCredential>): Promise<RegistryCredential>
}

/**
 * Exchanges the application's Entra ID token for one registry's refresh token, which its token
 * service accepts. Throws as `readEntraClient` and `getEntraToken` do.
 */
export async function getAzureCredentials(
  registry: string,
  login: AzureLogin,
  options: AzureOptions,
): Promise<RegistryCredential> {
  const { call, codes, now, read, cached, signal } = options
  const client = await readEntraClient(login, read)
  const key = JSON.stringify(client)
  return cached(`${registry} ${key}`, async () => {
    const url = `https://${registry}/oauth2/exchange`
    const granted = await cached(key, () => getEntraToken(client, REGISTRY_RESOURCE, options))
    const form = new URLSearchParams({
      grant_type: 'access_token',
      // The challenge of a regional endpoint names the registry's global host as the service.
      service: registry.replace(/\.[^.]+\.geo(?=\.azurecr\.)/, ''),
      tenant: client.tenant,
      access_token: granted.kind === 'token' ? granted.token : '',
    })
    const expiresAt = now() + AZURE_REFRESH_TOKEN_TTL_MS
    const token = readToken(await call(url, form, signal), 'refresh_token', url, codes)
    return { credential: { kind: 'identity', token }, expiresAt }
  })
}
