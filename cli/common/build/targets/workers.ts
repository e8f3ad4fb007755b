import { getCaKey } from '#cli/config/logins.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { hasVerifyingController, type LoginName } from '#shared/deployment/logins.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { listVariables } from '../requirements/variables.ts'
import { listClusters, type Selection } from './selection.ts'

/** Variables and secrets of one Worker on the paid plan. */
const MAX_VARIABLES = 128

/** The ports on which Cloudflare accepts HTTPS. A URL does not show 443. */
const HTTPS_PORTS = ['', '2053', '2083', '2087', '2096', '8443']

/** The keys of a cluster with a private CA that the admission Worker would have to trust. */
export function listWorkerCas(cluster: ClusterConfig): string[] {
  return listCaKeys(cluster, ['api', 'events', 'pullSecrets'])
}

/** Likewise for the controller's Worker. */
export function listControllerCas(cluster: ClusterConfig): string[] {
  return listCaKeys(cluster, [
    'controller',
    ...(hasVerifyingController(cluster) ? (['api'] as const) : []),
    ...(cluster.controller?.sync ? (['webhooks'] as const) : []),
  ])
}

function listCaKeys(cluster: ClusterConfig, sections: (LoginName | 'webhooks')[]): string[] {
  return sections.filter((name) => cluster[name]?.caFile).map((name) => getCaKey(cluster, name))
}

/** The keys with a registry's private CA, which every Worker that verifies images would need. */
export function listRegistryCas({ registries }: Config): string[] {
  return (registries.tls ?? []).map((_, index) => `registries.tls[${index}].caFile`)
}

const NO_PRIVATE_CA =
  'Workers only trust public CAs: use a host with a public certificate, and remove this'

/** What Cloudflare Workers cannot serve. */
export function findWorkerErrors(selection: Selection): Diagnostic[] {
  const ofClusters = listClusters(selection).flatMap(({ cluster, path, endpoints }) => [
    ...[...new Set([...listWorkerCas(cluster), ...listControllerCas(cluster)])].map((key) => ({
      path: `${path}.${key}`,
      message: NO_PRIVATE_CA,
    })),
    ...endpoints
      .filter(({ url }) => cluster.mtls !== undefined && url.hostname.endsWith('.workers.dev'))
      .map(({ url }) => ({
        path: `${path}.mtls`,
        message: `${url.hostname} does not ask for client certificates: use a host in your own zone`,
      })),
    ...endpoints
      .filter(({ url }) => !HTTPS_PORTS.includes(url.port))
      .map(({ url, path: key }) => ({
        path: key,
        message: `Cloudflare does not accept HTTPS on port ${url.port}: remove the port`,
      })),
  ])
  const full = (['validate', 'controller'] as const)
    // `deploy` adds the check key to the Worker that answers reviews.
    .map(
      (name) =>
        listVariables(selection.deployment.config, name).length + (name === 'validate' ? 1 : 0),
    )
    .filter((count) => count > MAX_VARIABLES)
    .map((count) => ({
      path: 'clusters',
      message: `a Worker would need ${count} variables, and Cloudflare allows ${MAX_VARIABLES}: list them in secrets.variables, or build for fewer clusters with --cluster`,
    }))
  const ofRegistries = listRegistryCas(selection.deployment.config).map((path) => ({
    path,
    message: NO_PRIVATE_CA,
  }))
  return [...ofRegistries, ...ofClusters, ...full]
}
