import { awsPartition } from '../aws-partition.ts'

/** Providers that issue logins for the registries they operate. */
export type LoginProvider = 'amazon' | 'azure' | 'google' | 'github'

/**
 * The API that issues an ECR login. It is derived from the registry's name, so no request is signed
 * for another host.
 */
export interface EcrEndpoint {
  /** `api.ecr.eu-central-1.amazonaws.com`. */
  host: string
  region: string
  service: 'ecr' | 'ecr-public'
}

const ECR =
  /^\d{12}\.dkr([.-])ecr(-fips)?\.((?:[a-z]{2}|eusc)(?:-[a-z]{2,12}){1,3}-\d{1,2})\.([a-z0-9.-]+)$/

/** The names of ECR Public and their APIs. It issues tokens only in us-east-1. */
const ECR_PUBLIC: ReadonlyMap<string, string> = new Map([
  ['public.ecr.aws', 'api.ecr-public.us-east-1.amazonaws.com'],
  ['ecr-public.aws.com', 'ecr-public.us-east-1.api.aws'],
])

/**
 * The endpoint for an ECR registry, or undefined for other hosts. The account id is ignored: one
 * login works for every account that grants the caller access. A FIPS or dual-stack registry gets
 * the API of the same kind, as its users may be allowed or able to reach no other.
 */
export function ecrEndpoint(host: string): EcrEndpoint | undefined {
  const api = ECR_PUBLIC.get(host)
  if (api !== undefined) return { host: api, region: 'us-east-1', service: 'ecr-public' }
  const [, separator, fips = '', region, suffix] = ECR.exec(host) ?? []
  if (region === undefined) return undefined
  const { domain, dualStackDomain } = awsPartition(region)
  // AWS's own tools spell the European Sovereign Cloud's dual-stack names without `on.`.
  const isBare = region.startsWith('eusc-') && suffix === dualStackDomain
  if (suffix === `on.${dualStackDomain}` || isBare) {
    return { host: `ecr${fips}.${region}.api.${dualStackDomain}`, region, service: 'ecr' }
  }
  if (suffix !== domain || separator !== '.') return undefined
  // Only amazonaws.com has the FIPS API under its older name too, which egress rules may list.
  const name = fips !== '' && domain === 'amazonaws.com' ? 'ecr-fips' : `api.ecr${fips}`
  return { host: `${name}.${region}.${domain}`, region, service: 'ecr' }
}

const HOSTS: Readonly<Record<LoginProvider, (host: string) => boolean>> = {
  amazon: (host) => ecrEndpoint(host) !== undefined,
  // The public cloud only: a login of one cloud is not sent to another.
  azure: (host) => /^[a-z0-9][a-z0-9-]{0,61}[a-z0-9]\.azurecr\.io$/.test(host),
  google: (host) =>
    /^(?:[a-z0-9][a-z0-9-]{0,50}-docker\.pkg\.dev|(?:[a-z0-9-]{1,63}\.)?gcr\.io)$/.test(host),
  github: (host) => host === 'ghcr.io',
}

/** True for a registry that this provider runs, by its whole name in lower case and without a port. */
export function isHostOf(provider: LoginProvider, host: string): boolean {
  return HOSTS[provider](host)
}
