import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { DOCKER_HUB } from '#shared/image/spelling.ts'
import { listAlternatives } from '#shared/policy/analysis/image-globs.ts'
import { compileGlob, type Glob } from '#shared/policy/glob.ts'
import { type CompiledPolicy, getDraft } from '#shared/policy/types.ts'
import { isHostOf } from './registry-credentials/hosts.ts'

/** What names the registries that may have a private address. */
export type Naming = Pick<Deployment, 'config' | 'policies'>

/**
 * Throws `REGISTRY_FORBIDDEN_ADDRESS` for a URL at a private address, unless its host is named, or
 * the registry that has sent the call there. Whoever creates a Pod chooses its registry, and could
 * otherwise explore the functions' network by reading the denials.
 */
export function checkNamed(naming: Naming, url: URL, registry = url.host): void {
  if (isNamed(url.hostname, naming) || isNamed(toHostname(registry), naming)) return
  const { host } = url
  const message = `${JSON.stringify(host)} resolves to a private address, and is not on the allow list`
  throw new AdmissionError('REGISTRY_FORBIDDEN_ADDRESS', message, {
    host,
    reason: 'forbidden-address',
  })
}

function isNamed(hostname: string, naming: Naming): boolean {
  // No stranger decides where these names lead, and private endpoints give them private addresses.
  if (isCloudHost(hostname) || DOCKER_HUB.includes(hostname)) return true
  if (listConfigured(naming.config.registries).map(toHostname).includes(hostname)) return true
  // This comes last, because it loads every policy.
  return getHostGlobs(naming).some((glob) => glob.matches(hostname))
}

function isCloudHost(hostname: string): boolean {
  const providers = ['amazon', 'google', 'github'] as const
  const clouds = ['AzurePublicCloud', 'AzureUSGovernmentCloud', 'AzureChinaCloud'] as const
  return (
    providers.some((provider) => isHostOf(provider, hostname)) ||
    clouds.some((cloud) => isHostOf('azure', hostname, cloud))
  )
}

function listConfigured(registries: Config['registries']): string[] {
  const { allow = [], plainHttp, tls = [], noReferrersApi = [] } = registries
  const { credentials, mirrors = [], copies = [] } = registries
  return [
    ...allow,
    ...plainHttp,
    ...noReferrersApi,
    ...tls.map(({ host }) => host),
    ...credentials.flatMap((each) => (each.kind === 'basic' ? [each.host] : [])),
    ...mirrors.flatMap(({ origin, endpoints }) => [origin, ...endpoints]),
    ...copies.flatMap(({ origin, prefix }) => [origin, prefix]),
  ]
}

const hostGlobs = new WeakMap<Naming, readonly Glob[]>()

function getHostGlobs(naming: Naming): readonly Glob[] {
  const globs = hostGlobs.get(naming) ?? toHostGlobs(naming.policies.flatMap(listImageGlobs))
  hostGlobs.set(naming, globs)
  return globs
}

function listImageGlobs({ matchImageReferences, exceptions, attestors }: CompiledPolicy): string[] {
  return [
    ...matchImageReferences.flatMap((each) => ('glob' in each ? [each.glob] : [])),
    ...exceptions.flatMap(({ images = [] }) => images),
    ...attestors
      .map(getDraft)
      .flatMap((draft) => (draft.kind === 'notary' ? [] : (draft.source?.repository ?? []))),
  ]
}

/** A host that ends in a domain as written, such as `*.example.com`. Anybody can own a match of `*.com`. */
const IN_ONE_DOMAIN = /^(?:[\w*?.-]*\.)?[\w-]+\.[\w-]+$/

function toHostGlobs(globs: readonly string[]): Glob[] {
  const hosts = globs
    .flatMap(listAlternatives)
    // The star of `registry.example.com*` is meant for the port and the path.
    .map((glob) => toHostname(glob).replace(/\*+$/, ''))
  return [...new Set(hosts)].filter((host) => IN_ONE_DOMAIN.test(host)).map(compileGlob)
}

/** Drops the port and the path. */
function toHostname(name: string): string {
  return name.replace(/[:/].*/s, '').toLowerCase()
}
