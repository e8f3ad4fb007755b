import type { AzureCloudName } from '#shared/deployment/config.ts'

/** Providers that issue credentials for the registries they operate. */
export type CloudProvider = 'amazon' | 'azure' | 'google' | 'github'

/** The API that issues the credentials of an ECR registry, as the registry's name implies it. */
export interface EcrApi {
  service: 'ecr' | 'ecr-public'
  region: string
  fips: boolean
  dualStack: boolean
}

const ECR =
  /^\d{12}\.dkr([.-])ecr(-fips)?\.((?:[a-z]{2}|eusc)(?:-[a-z]{2,12}){1,3}-\d{1,2})\.([a-z0-9.-]+)$/

/**
 * Finds the API for an ECR registry, or undefined for other hosts. The account id is ignored, since
 * one token works for every account that grants access. A FIPS or dual-stack registry gets the
 * matching API, because its users may be unable to reach any other.
 */
export function findEcrApi(host: string): EcrApi | undefined {
  if (host === 'public.ecr.aws' || host === 'ecr-public.aws.com') {
    // ECR Public issues tokens only in us-east-1.
    const dualStack = host === 'ecr-public.aws.com'
    return { service: 'ecr-public', region: 'us-east-1', fips: false, dualStack }
  }
  const [, separator, fips, region, suffix] = ECR.exec(host) ?? []
  if (region === undefined) return undefined
  const { domain, dualStackDomain } = getAwsPartition(region)
  // AWS's own tools spell the European Sovereign Cloud's dual-stack names without `on.`.
  const isBare = region.startsWith('eusc-') && suffix === dualStackDomain
  const dualStack = suffix === `on.${dualStackDomain}` || isBare
  if (!dualStack && (suffix !== domain || separator !== '.')) return undefined
  return { service: 'ecr', region, fips: fips !== undefined, dualStack }
}

/** A registry's global endpoint, or that of a replica: `shop.westeurope.geo.azurecr.io`. */
const ACR = /^[a-z0-9][a-z0-9-]{0,61}[a-z0-9](?:\.[a-z0-9]{1,63}\.geo)?\.azurecr\.([a-z]{2})$/

const ACR_DOMAINS: Readonly<Record<AzureCloudName, string>> = {
  AzurePublicCloud: 'io',
  AzureUSGovernmentCloud: 'us',
  AzureChinaCloud: 'cn',
}

const HOSTS: Readonly<Record<CloudProvider, (host: string, cloud: AzureCloudName) => boolean>> = {
  amazon: (host) => findEcrApi(host) !== undefined,
  // Only the login's own cloud is matched, so that its token is never sent to another.
  azure: (host, cloud) => ACR.exec(host)?.[1] === ACR_DOMAINS[cloud],
  google: (host) =>
    /^(?:[a-z0-9][a-z0-9-]{0,50}-docker\.pkg\.dev|docker\.[a-z0-9-]{1,50}\.rep\.pkg\.dev|(?:[a-z0-9-]{1,63}\.)?gcr\.io)$/.test(
      host,
    ),
  github: (host) => host === 'ghcr.io',
}

/** True for a registry that this provider runs, by its whole name in lower case and without a port. */
export function isHostOf(
  provider: CloudProvider,
  host: string,
  azureCloud: AzureCloudName = 'AzurePublicCloud',
): boolean {
  return HOSTS[provider](host, azureCloud)
}

/** The DNS suffixes of a group of AWS regions, as the AWS SDKs' `partitions.json` has them. */
export interface AwsPartition {
  domain: string
  /** Dual-stack APIs are below `api.` of it, and customers' resources below `on.`. */
  dualStackDomain: string
}

const COMMERCIAL: AwsPartition = { domain: 'amazonaws.com', dualStackDomain: 'aws' }

/** By the start of a region's name. GovCloud has the commercial domains. */
const PARTITIONS: Readonly<Record<string, AwsPartition>> = {
  'cn-': { domain: 'amazonaws.com.cn', dualStackDomain: 'amazonwebservices.com.cn' },
  'eusc-': { domain: 'amazonaws.eu', dualStackDomain: 'amazonwebservices.eu' },
  'us-iso-': { domain: 'c2s.ic.gov', dualStackDomain: 'aws.ic.gov' },
  'us-isob-': { domain: 'sc2s.sgov.gov', dualStackDomain: 'aws.scloud' },
  'us-isof-': { domain: 'csp.hci.ic.gov', dualStackDomain: 'aws.hci.ic.gov' },
  'eu-isoe-': { domain: 'cloud.adc-e.uk', dualStackDomain: 'cloud-aws.adc-e.uk' },
}

/** An unknown region counts as commercial, as it does in the SDKs. */
export function getAwsPartition(region: string): AwsPartition {
  return Object.entries(PARTITIONS).find(([start]) => region.startsWith(start))?.[1] ?? COMMERCIAL
}
