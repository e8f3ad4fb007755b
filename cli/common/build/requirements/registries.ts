import { findEcrApi } from '#functions/adapters/registry-credentials/hosts.ts'
import type { Config } from '#shared/deployment/config.ts'
import { formatArn, sortDistinct } from './arns.ts'
import type { Permission, Purpose } from './types.ts'

/**
 * What `provider: amazon` needs. Without `hosts` it logs in to every registry of ECR, so it may read
 * from every account that lets it. An audit also lists tags, to tell whether a digest still has one.
 */
export function allowRegistries({ registries }: Config, audits: boolean): Permission[] {
  const providers = registries.credentials.filter((source) => source.kind === 'amazon')
  const isForAll = providers.some(({ hosts }) => hosts === undefined)
  const hosts = providers.flatMap((provider) => provider.hosts ?? [])
  const privateHosts = hosts.filter((host) => findEcrApi(host)?.service === 'ecr')
  const read = isForAll
    ? [formatArn('ecr', '*', '*', 'repository/*')]
    : privateHosts.map((host) => formatRepositories(host, '*'))
  // A mirror without a prefix is more likely a replica, and the right would cover every repository.
  const mirrors = (registries.mirrors ?? [])
    .flatMap(({ endpoints }) => endpoints)
    .filter((endpoint) => {
      const [host = '', prefix] = endpoint.split('/')
      const isOurs = isForAll ? findEcrApi(host)?.service === 'ecr' : privateHosts.includes(host)
      return isOurs && prefix !== undefined
    })
  const caches = providers
    .flatMap(({ pullThroughCaches = [] }) => pullThroughCaches)
    .concat(mirrors)
    .map((cache) => {
      const [host = '', ...prefix] = cache.split('/')
      return formatRepositories(host, [...prefix, '*'].join('/'))
    })
  const reading = ['ecr:BatchGetImage', 'ecr:GetDownloadUrlForLayer']
  // A login cannot be limited to a resource.
  return [
    ...allow('registry-login', ['ecr:GetAuthorizationToken'], read.length > 0 ? ['*'] : []),
    ...allow(
      'registry-login',
      ['ecr-public:GetAuthorizationToken', 'sts:GetServiceBearerToken'],
      isForAll || privateHosts.length < hosts.length ? ['*'] : [],
    ),
    ...allow('registry-read', audits ? [...reading, 'ecr:ListImages'] : reading, read),
    // Admission comes before the node's pull, so a function is the first to ask for a new image.
    ...allow(
      'registry-pull-through',
      ['ecr:BatchImportUpstreamImage', 'ecr:CreateRepository'],
      caches,
    ),
  ]
}

function allow(purpose: Purpose, actions: string[], resources: string[]): Permission[] {
  if (resources.length === 0) return []
  return [{ purpose, actions, conditions: [], resources: sortDistinct(resources) }]
}

/** The name of a private registry starts with its account. */
function formatRepositories(host: string, pattern: string): string {
  const [account = ''] = host.split('.')
  return formatArn('ecr', findEcrApi(host)?.region ?? '', account, `repository/${pattern}`)
}
