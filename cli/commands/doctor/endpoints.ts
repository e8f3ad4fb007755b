import type { EndpointName } from '#shared/deployment/endpoints.ts'
import { getWebhookPath, type NamedPolicies } from '#shared/tools/fleet/inspect/names.ts'
import type { ProbeTarget } from './types.ts'

/** One base URL of the endpoint, and the routes served there. */
export interface Endpoint {
  /** `https://host[:port][/path]` without a slash at the end. */
  url: string
  routes: readonly Route[]
}

/** A function that the API server calls, named as in the URL path. */
export type Route = 'mutate' | 'validate' | 'image-review'

const ROUTES: readonly (readonly [Route, EndpointName])[] = [
  ['mutate', 'mutate'],
  ['validate', 'validate'],
  ['image-review', 'imageReview'],
]

/** The distinct base URLs that this cluster calls: one for all functions, or one for each. */
export function listEndpoints({ endpoints, cluster }: ProbeTarget): Endpoint[] {
  const byUrl = new Map<string, Route[]>()
  for (const [route, name] of ROUTES) {
    const url = endpoints[name]
    const isCalled = name !== 'imageReview' || cluster.imageReview !== undefined
    if (url !== undefined && isCalled) byUrl.set(url, [...(byUrl.get(url) ?? []), route])
  }
  return [...byUrl].map(([url, routes]) => ({ url, routes }))
}

/** The full URL of a route. Its path contains the token. */
export function buildRouteUrl(
  { cluster, token }: Pick<ProbeTarget, 'cluster' | 'token'>,
  { url }: Pick<Endpoint, 'url'>,
  route: Route,
  named?: NamedPolicies,
): string {
  if (route === 'image-review') return `${url}/v1/${cluster.name}/${token}/${route}`
  return url + getWebhookPath(cluster.name, token, route, named)
}

/** Finds the endpoint that serves a route. */
export function findEndpoint(endpoints: readonly Endpoint[], route: Route): Endpoint {
  const endpoint = endpoints.find(({ routes }) => routes.includes(route))
  if (endpoint === undefined) throw new TypeError(`no endpoint serves ${route}`)
  return endpoint
}
