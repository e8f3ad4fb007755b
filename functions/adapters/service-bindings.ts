import type { Config } from '#shared/deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import type { FetchPort } from '#shared/ports.ts'
import { type EnvVars, getFetch } from './ports.ts'

/**
 * The fetch of the controller's Worker. Cloudflare lets no Worker call another of its account on
 * workers.dev, so an endpoint at `shop-gate.ACCOUNT.workers.dev` is called through the service
 * binding `WORKER_SHOP_GATE`, if there is one. `infra/cloudflare/configure.mjs` writes that name.
 */
export function createBoundFetch(config: Config, env: EnvVars): FetchPort {
  const endpoints = config.clusters.flatMap((cluster) =>
    Object.values<string>({ ...expandEndpoint(getClusterEndpoint(config, cluster)) }),
  )
  // Anyone can name an image after the Worker, so no other host goes to a binding.
  const origins = new Set(endpoints.map((endpoint) => new URL(endpoint).origin))
  const direct = getFetch({})
  return (url, init) => {
    const { origin } = new URL(url)
    const binding = origins.has(origin) ? findBinding(origin, env) : undefined
    return binding === undefined ? direct(url, init) : binding.fetch(url, init)
  }
}

function findBinding(origin: string, env: EnvVars): { fetch: FetchPort } | undefined {
  const worker = /^https:\/\/([^.]+)\.[^.]+\.workers\.dev$/.exec(origin)?.[1]
  const binding = worker && env[`WORKER_${worker.toUpperCase().replaceAll('-', '_')}`]
  return typeof Object(binding).fetch === 'function' ? (binding as { fetch: FetchPort }) : undefined
}
