import { isPlaceholder } from '#cli/common/placeholder.ts'
import type { ConfigChange } from '#cli/config/edit.ts'
import type { Config } from '#shared/deployment/config.ts'
import { type EndpointName, expandEndpoint } from '#shared/deployment/endpoints.ts'

type Endpoint = Config['endpoint']

const NAMES: readonly EndpointName[] = ['mutate', 'validate', 'imageReview']

/** A URL that AWS or Cloudflare assigns to a function. */
const ASSIGNED = /^https:\/\/[^/]+(\.lambda-url\.[^/]+|\.workers\.dev)$/

/**
 * The changes that put the deployment's URLs in the place of placeholders. Any other URL stays:
 * clusters may call it, and the deployment may be that of another stage.
 */
export function planEndpoint(written: Endpoint, deployed: Endpoint): ConfigChange[] {
  if (typeof written === 'string') {
    const isNew = isPlaceholder(written) && expandEndpoint(written).mutate !== deployed
    return isNew ? [{ path: ['endpoint'], value: deployed }] : []
  }
  return listDifferences(written, deployed)
    .filter(({ from }) => isPlaceholder(from))
    .map(({ name, to }) => ({ path: ['endpoint', name], value: to }))
}

/** Whether the config has the URL of some other function, and not a domain in front of this one. */
export function isOfOtherDeployment(written: Endpoint, deployed: Endpoint): boolean {
  return listDifferences(written, deployed).some(({ from }) => ASSIGNED.test(from))
}

function listDifferences(written: Endpoint, deployed: Endpoint) {
  const [before, after] = [expandEndpoint(written), expandEndpoint(deployed)]
  return NAMES.flatMap((name) => {
    const [from, to] = [before[name], after[name]]
    return from === undefined || to === undefined || from === to ? [] : [{ name, from, to }]
  })
}
