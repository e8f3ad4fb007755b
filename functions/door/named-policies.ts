/**
 * The policy names in `/v1/<cluster>/<token>/<scope>/<phase>/<policy>…`, ignoring empty segments. A
 * path without names selects every policy. In Kyverno a trailing slash would select none and admit
 * everything.
 */
export function namedPolicies(path: string): string[] {
  return path
    .split('/')
    .slice(6)
    .filter((segment) => segment !== '')
    .map(decoded)
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    // No policy is named like this, so it is reported as not loaded.
    return segment
  }
}
