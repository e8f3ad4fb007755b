import type { AzureCloudName, AzureLogin } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { AZURE_CLOUDS } from '../../azure/clouds.ts'
import { getEntraToken, readEntraClient } from '../../azure/login.ts'
import { CredentialCache } from '../../login/cache.ts'
import { createCloudCall } from '../../login/call.ts'
import { isRefusedLogin, KMS_LOGIN_CODES } from '../../login/codes.ts'
import { getFetch, type Platform } from '../../ports.ts'
import { readVariable } from '../../variables.ts'
import { toLoginError } from '../call.ts'

/** What a token is for. It follows from the host's name, and never from a challenge. */
export interface AzureAudience {
  cloud: AzureCloudName
  /** Such as `https://vault.azure.net` or `https://managedhsm.azure.cn`. */
  resource: string
}

/** Throws `CONFIG_INVALID`, `KMS_REFUSED`, `KMS_UNAVAILABLE`, or as `readVariable` does. */
export type AzureTokens = (audience: AzureAudience, signal: AbortSignal) => Promise<string>

export interface AzurePlatform
  extends Pick<Platform, 'env' | 'secrets' | 'fetch' | 'now' | 'sharesQuestions'> {
  /** A command's own login, which replaces `kms.azure`. */
  azureTokens?: AzureTokens
}

/** Throws `KMS_REFERENCE_INVALID` unless Azure runs the host, since a policy has chosen it. */
export function getAudience(origin: string): AzureAudience {
  const [, service, domain] =
    /^https:\/\/(?:[a-z0-9-]+\.){1,2}(vault|managedhsm)\.([a-z]+\.[a-z]+)$/.exec(origin) ?? []
  // The keys of the table are the names of the clouds.
  const names = Object.keys(AZURE_CLOUDS) as AzureCloudName[]
  const cloud = names.find((name) => AZURE_CLOUDS[name].vaultDomain === domain)
  if (cloud !== undefined) return { cloud, resource: `https://${service}.${domain}` }
  const message = `${origin} is not a host of Azure Key Vault, so it gets no token`
  throw new AdmissionError('KMS_REFERENCE_INVALID', message)
}

/** The cached tokens of a login, for the vaults of its own cloud. */
export function createAzureTokens(
  login: AzureLogin | undefined,
  platform: AzurePlatform,
): AzureTokens {
  const { now = Date.now } = platform
  const cache = new CredentialCache(now, platform.sharesQuestions)
  const codes = KMS_LOGIN_CODES
  const call = createCloudCall({ fetch: getFetch(platform), now, codes })
  return async ({ cloud, resource }, signal) => {
    if (login === undefined) {
      throw new AdmissionError('CONFIG_INVALID', 'no login to Azure: set kms.azure in the config')
    }
    const { cloud: own = 'AzurePublicCloud' } = login
    if (own !== cloud) {
      throw new AdmissionError('CONFIG_INVALID', `it is in ${cloud}, but the login is for ${own}`)
    }
    const logIn = async (wasRefused: boolean) => {
      const read = (name: string) => readVariable(platform, name, signal, wasRefused)
      const client = await readEntraClient(login, read)
      const granted = await cache.get(JSON.stringify([resource, client]), signal, () =>
        getEntraToken(client, resource, { call, codes, now, platform, signal }),
      )
      return granted.kind === 'token' ? granted.token : ''
    }
    return logIn(false)
      .catch((thrown: unknown) => {
        // A stored secret may have been rotated. If it has not, the cached refusal answers.
        if (platform.secrets !== undefined && isRefusedLogin(thrown)) return logIn(true)
        throw thrown
      })
      .catch((thrown: unknown) => {
        throw toLoginError(thrown, 'the login failed')
      })
  }
}
