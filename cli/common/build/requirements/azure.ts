import { getAzureCloud } from '#functions/adapters/azure/clouds.ts'
import type { AzureLogin, Config } from '#shared/deployment/config.ts'
import { sortDistinct } from './arns.ts'
import { findBundleLogins } from './keys.ts'
import type { Permission } from './types.ts'

/** Each login to Azure, with its place in the config. */
export function listAzureLogins({ kms, registries }: Config): (AzureLogin & { path: string })[] {
  return [
    ...(kms.azure === undefined ? [] : [{ ...kms.azure, path: 'kms.azure' }]),
    ...registries.credentials.flatMap((source, index) =>
      source.kind === 'azure' ? [{ ...source, path: `registries.credentials[${index}]` }] : [],
    ),
  ]
}

/** What `awsRole` needs. The call has no resource, so the token's audience limits it. */
export function allowAzureLogins(config: Config, verifies: boolean): Permission[] {
  const used = verifies ? listAzureLogins(config) : [findBundleLogins(config).azure]
  const logins = used.filter((login) => login !== undefined).filter(({ awsRole }) => awsRole)
  if (logins.length === 0) return []
  const values = sortDistinct(logins.map((login) => getAzureCloud(login).audience))
  return [
    {
      purpose: 'azure-login',
      actions: ['sts:GetWebIdentityToken'],
      resources: ['*'],
      conditions: [
        { test: 'ForAllValues:StringEquals', variable: 'sts:IdentityTokenAudience', values },
      ],
    },
  ]
}
