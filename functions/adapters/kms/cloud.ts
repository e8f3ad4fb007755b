import type { Config } from '#shared/deployment/config.ts'
import type { CloudKey, CloudKeyPort } from '#shared/ports.ts'
import type { Platform } from '../ports.ts'
import type { AzurePlatform } from './azure/login.ts'

/** The config's `kms`. It is empty for a command that runs without a config. */
export type CloudSettings = Partial<Config['kms']>

export type CloudPlatform = Pick<Platform, 'env' | 'secrets' | 'fetch' | 'now'> & AzurePlatform

type Loader = (kms: CloudSettings, platform: CloudPlatform) => Promise<CloudKeyPort>

/** Each adapter is imported on first use, and is given only the keys of its own service. */
const LOADERS: Readonly<Record<CloudKey['service'], Loader>> = {
  azure: async ({ azure }, platform) =>
    (await import('./azure/keys.ts')).createAzureKeys(azure, platform),
  google: async (kms, platform) =>
    (await import('./google/keys.ts')).createGoogleKms(kms.google ?? {}, platform),
}

/** One port for the keys of Azure Key Vault and Google Cloud KMS. */
export function createCloudKeys(kms: CloudSettings, platform: CloudPlatform): CloudKeyPort {
  const ports = new Map<string, CloudKeyPort>()
  const load = async ({ service }: CloudKey) => {
    const loaded = ports.get(service) ?? (await LOADERS[service](kms, platform))
    // Calls that loaded at the same time share the first adapter, and so its token.
    const port = ports.get(service) ?? loaded
    ports.set(service, port)
    return port
  }
  return {
    getPublicKey: async (key, ...rest) => (await load(key)).getPublicKey(key, ...rest),
    listVersions: async (key, ...rest) => (await load(key)).listVersions(key, ...rest),
    sign: async (key, ...rest) => (await load(key)).sign(key, ...rest),
    verify: async (key, ...rest) => (await load(key)).verify?.(key, ...rest),
  }
}
