import { Cache } from '#shared/cache.ts'
import type { ClusterPolicies } from '#shared/deployment/deployment.ts'
import type { ExpandNames } from '#shared/deployment/url-names.ts'
import { MAX_READABLE_NAMES } from '#shared/limits/webhook.ts'
import { appendRest } from '#shared/listing.ts'
import { isImageScope, type PolicyScope } from '#shared/policy/types.ts'
import { parseUrlSegments, type UrlSegments } from '#shared/policy/url-segments.ts'

/** The URLs that are kept for each cluster. Its API server keeps connections for 200 of each phase. */
const MAX_KEPT_URLS = 512

/** What a webhook's URL means for a cluster's policies. A short name is replaced by what it stands for. */
export interface CalledUrl extends UrlSegments {
  scope: PolicyScope
  /** The policy names as the URL has them, for the log. */
  asked: readonly string[]
  /** The names that are not among the cluster's policies, or a short name of other policies. */
  unknown: readonly string[]
}

/**
 * Returns the function that reads the URLs of one cluster. It reads each once, and returns the same
 * object again, so that no request pays for the number of policies that its webhook has.
 */
export function createUrlReader(
  { names }: ClusterPolicies,
  expand: ExpandNames,
): (scope: PolicyScope, path: string) => CalledUrl {
  const kept = new Cache<CalledUrl>(MAX_KEPT_URLS)
  const read = (scope: PolicyScope, path: string): CalledUrl => {
    const written = parseWebhookPath(path)
    const { policies, signers } = expand(scope, written)
    const unknown = policies.filter((name) => !names[scope].has(name))
    const asked = isImageScope(scope) ? abridge(written.policies) : written.policies
    return { scope, policies, signers, hashes: written.hashes, asked, unknown }
  }
  return (scope, path) => {
    const known = kept.get(path, 0)
    if (known !== undefined) return known
    const url = read(scope, path)
    kept.set(path, url, Number.POSITIVE_INFINITY)
    return url
  }
}

/** A URL that a cluster has stored can name hundreds of vendors. */
function abridge(names: readonly string[]): readonly string[] {
  return appendRest(names.slice(0, MAX_READABLE_NAMES), names.length)
}

/**
 * The policy names in `/v1/<cluster>/<token>/<scope>/<phase>/<policy>…`, ignoring empty segments. A
 * path without names selects every policy. In Kyverno a trailing slash would select none and admit
 * everything.
 */
export function parseWebhookPath(path: string): UrlSegments {
  const segments = path.split('/').slice(6)
  return parseUrlSegments(segments.filter((segment) => segment !== '').map(decodeSegment))
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    // No policy is named like this, so it is reported as not loaded.
    return segment
  }
}
