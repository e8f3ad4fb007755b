import type { Endpoints } from '#shared/deployment/endpoints.ts'
import { getWebhookPath, type NamedPolicies } from '#shared/tools/fleet/inspect/functions/routes.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { ProbeTarget } from './types.ts'

/** One base URL of the endpoint, and the routes served there. */
export interface Endpoint {
  /** `https://host[:port][/path]` without a slash at the end. */
  url: string
  routes: readonly Route[]
}

/** A function that the API server calls, named as in the URL path. */
export type Route = 'mutate' | 'validate' | 'image-review'

/** The distinct base URLs that this cluster calls: one for all functions, or one for each. */
export function listEndpoints({ endpoints, cluster }: ProbeTarget): Endpoint[] {
  const routes: Route[] = ['mutate', 'validate']
  if (cluster.imageReview !== undefined) routes.push('image-review')
  const byUrl = grouped(routes, (route) => getBaseUrl(endpoints, route))
  return [...byUrl].map(([url, routes]) => ({ url, routes }))
}

/** The full URL of a route. Its path contains the token. */
export function buildRouteUrl(
  { cluster, token, endpoints }: ProbeTarget,
  route: Route,
  named?: NamedPolicies,
): string {
  const url = getBaseUrl(endpoints, route)
  if (route === 'image-review') return `${url}/v1/${cluster.name}/${token}/${route}`
  return url + getWebhookPath(cluster.name, token, route, named)
}

/** The config has an endpoint for image reviews if a cluster asks for them. */
function getBaseUrl(endpoints: Endpoints, route: Route): string {
  return endpoints[route === 'image-review' ? 'imageReview' : route] ?? ''
}
