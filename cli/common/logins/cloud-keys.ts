import {
  type CloudPlatform,
  type CloudSettings,
  createCloudKeys,
} from '#functions/adapters/kms/cloud.ts'
import type { CloudKeyPort } from '#shared/ports.ts'
import { findAzureTokens } from './azure-login.ts'
import { findVaultLogin } from './vault-login.ts'

/** The clouds' keys for a command, which may also use the logins of the person who runs it. */
export function openCloudKeys(kms: CloudSettings, platform: CloudPlatform): CloudKeyPort {
  const google = findGoogleLogin(kms, platform)
  return createCloudKeys({ ...kms, google }, withUserLogins(kms, platform))
}

/** A platform on which a function's code finds those logins too. */
export function withUserLogins<Given extends CloudPlatform>(
  kms: CloudSettings,
  platform: Given,
): Given {
  return {
    ...platform,
    azureTokens: findAzureTokens(kms.azure, platform),
    vaultLogin: findVaultLogin(kms.vault, platform),
  }
}

/** Without the config's key, application default credentials are used, and impersonate nobody. */
function findGoogleLogin({ google = {} }: CloudSettings, { env, secrets }: CloudPlatform) {
  const { serviceAccountKeyEnv: name, endpoint } = google
  if (name === undefined || env[name] || secrets?.has(name)) return google
  return endpoint === undefined ? {} : { endpoint }
}

/** Signs with the user's own logins. Those of the config are the functions', which only read. */
export function openSigningKeys(env: CloudPlatform['env']): CloudKeyPort {
  return openCloudKeys({}, { env })
}
