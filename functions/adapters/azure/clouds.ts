import type { AzureCloudName, AzureLogin } from '#shared/deployment/config.ts'

/** One of Azure's clouds. Each has its own tenants, so its secrets and tokens stay within it. */
export interface AzureCloud {
  /** The host of Entra ID. */
  authority: string
  /** The domain of `vault.` and `managedhsm.`. */
  vaultDomain: string
  /** The `aud` that Entra ID expects in another issuer's token. */
  audience: string
}

export const AZURE_CLOUDS: Readonly<Record<AzureCloudName, AzureCloud>> = {
  AzurePublicCloud: {
    authority: 'login.microsoftonline.com',
    vaultDomain: 'azure.net',
    audience: 'api://AzureADTokenExchange',
  },
  AzureUSGovernmentCloud: {
    authority: 'login.microsoftonline.us',
    vaultDomain: 'usgovcloudapi.net',
    audience: 'api://AzureADTokenExchangeUSGov',
  },
  AzureChinaCloud: {
    authority: 'login.chinacloudapi.cn',
    vaultDomain: 'azure.cn',
    audience: 'api://AzureADTokenExchangeChina',
  },
}

export function getAzureCloud({
  cloud = 'AzurePublicCloud',
}: Pick<AzureLogin, 'cloud'>): AzureCloud {
  return AZURE_CLOUDS[cloud]
}
