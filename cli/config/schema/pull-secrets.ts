import { parseRange } from '#functions/middleware/address.ts'
import { isRecord } from '#shared/json.ts'
import { listVariables } from './controller.ts'
import type { Issue } from './values.ts'

/** The shortest prefixes that count as a second factor, bits. A few shorter ones cover everybody. */
const MIN_PREFIX_BITS = { ipv4: 8, ipv6: 16 }

/** Checks that only a cluster's API server can have its pull secrets used, and only for images. */
export function checkPullSecrets(document: Record<string, unknown>): Issue[] {
  const clusters: unknown[] = Array.isArray(document.clusters) ? document.clusters : []
  const others = listVariables(document, []).filter(({ path }) => path[2] !== 'pullSecrets')
  return clusters.flatMap((cluster, index) => {
    if (!isRecord(cluster) || !isRecord(cluster.pullSecrets)) return []
    const { tokenEnv } = cluster.pullSecrets
    const path = ['clusters', index, 'pullSecrets']
    const issues: Issue[] = []
    if (!hasSecondFactor(cluster)) {
      const message =
        'needs bearer, mtls or cidrs in this cluster, because anyone with the URL token could otherwise send a review for any namespace. The bearer token must differ from the URL token, and no range may be wider than /8, or /16 for IPv6'
      issues.push({ path, message })
    }
    if (others.some(({ name }) => name === tokenEnv)) {
      const message = 'is also used by another key: give pull secrets a login of their own'
      issues.push({ path: [...path, 'tokenEnv'], message })
    }
    return issues
  })
}

function hasSecondFactor({ tokens, bearer, mtls, cidrs }: Record<string, unknown>): boolean {
  const isUrlToken = (hash: unknown) => Array.isArray(tokens) && tokens.includes(hash)
  return (
    mtls !== undefined ||
    (Array.isArray(bearer) && !bearer.some(isUrlToken)) ||
    (Array.isArray(cidrs) && cidrs.every((range) => isNarrow(String(range))))
  )
}

/** An IPv4-mapped range counts as the IPv4 range that it is. */
function isNarrow(text: string): boolean {
  const range = parseRange(text)
  // The schema reports an invalid range.
  if (range === undefined) return true
  return range.bits >= MIN_PREFIX_BITS[range.network.length === 4 ? 'ipv4' : 'ipv6']
}
