import type { ClusterConfig, Config } from './config.ts'

/** A function's key in the config's `endpoint`. */
export type EndpointName = 'mutate' | 'validate' | 'imageReview'

/** Where each function is reached: `https://host[:port][/path]` without a slash at the end. */
export interface Endpoints {
  mutate: string
  validate: string
  /** Absent where the functions have a host each and no cluster asks for image reviews. */
  imageReview?: string
}

/** Expands `endpoint`, which may be a single URL, to one URL per function. */
export function expandEndpoint(endpoint: Config['endpoint']): Endpoints {
  if (typeof endpoint === 'string') {
    const url = withoutSlash(endpoint)
    return { mutate: url, validate: url, imageReview: url }
  }
  const { mutate, validate, imageReview } = endpoint
  return {
    mutate: withoutSlash(mutate),
    validate: withoutSlash(validate),
    ...(imageReview !== undefined && { imageReview: withoutSlash(imageReview) }),
  }
}

/** A cluster's own `endpoint`, or else the top-level one. */
export function getClusterEndpoint(
  { endpoint }: Pick<Config, 'endpoint'>,
  cluster: Pick<ClusterConfig, 'webhooks'> | undefined,
): Config['endpoint'] {
  return cluster?.webhooks?.endpoint ?? endpoint
}

function withoutSlash(url: string): string {
  return url.replace(/\/+$/, '')
}
