import * as z from 'zod'
import { valueAt } from '#shared/json/fields.ts'
import { getMinValiditySeconds } from '#shared/tools/fleet/verified-list/remaining.ts'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { type Issue, integer } from './values.ts'

/**
 * Entries expire on the hour, so a list that is valid for one hour would expire before its refresh.
 */
const MIN_VALID_HOURS = 2

/**
 * One week. Each hour adds a verb to every rule of the list's role, and lengthens the time for
 * which a revoked image can stay listed.
 */
const MAX_VALID_HOURS = 168

export const DEFAULT_VALID_HOURS = 24

export const VERIFIED_LIST = z.strictObject({
  validHours: integer(MIN_VALID_HOURS, MAX_VALID_HOURS)
    .default(DEFAULT_VALID_HOURS)
    .describe(
      'How long a Pod stays on the verified list after the last refresh that verified its images.',
    ),
  tags: z
    .boolean()
    .exactOptional()
    .describe(
      'Workloads that name tags come back in an outage too, because the API server writes the digests of the last refresh into their Pods. It needs Kubernetes 1.36.',
    ),
})

/** Checks that `replacements` is consistent with the `controller`, `kubernetes` and `outcomes` keys. */
export function checkVerifiedList({ clusters, outcomes }: Record<string, unknown>): Issue[] {
  return (Array.isArray(clusters) ? clusters : []).flatMap((cluster: unknown, at): Issue[] => {
    if (valueAt(cluster, 'replacements') === undefined) {
      const path = ['clusters', at, 'controller', 'replacements']
      const message = `the cluster has no verified list to refresh: set clusters[${at}].replacements`
      return valueAt(cluster, 'controller', 'replacements') === true ? [{ path, message }] : []
    }
    const message =
      'cannot be used with outcomes.onMissing: deny. Mutate skips a Pod that is on the verified list and makes no seal, so validate would deny that Pod once its entry has expired. Set outcomes.onMissing to verify'
    const isDenying = valueAt(outcomes, 'onMissing') === 'deny'
    return isDenying
      ? [{ path: ['clusters', at, 'replacements'], message }]
      : [...checkInterval(cluster, at), ...checkTags(cluster, at)]
  })
}

function checkTags(cluster: unknown, at: number): Issue[] {
  const kubernetes = valueAt(cluster, 'kubernetes')
  const minor = typeof kubernetes === 'string' ? /^1\.(\d+)$/.exec(kubernetes)?.[1] : undefined
  const isTooOld = Number(minor) < DIGEST_MAP_MINOR
  if (valueAt(cluster, 'replacements', 'tags') !== true || !isTooOld) return []
  const message = `the digest map needs MutatingAdmissionPolicy v1, which came with Kubernetes 1.${DIGEST_MAP_MINOR}, and the cluster has ${kubernetes}: correct kubernetes, or remove this key`
  return [{ path: ['clusters', at, 'replacements', 'tags'], message }]
}

/**
 * Checks that the list stays valid for two runs of the controller. Otherwise one failed run would
 * let it expire before its alarm goes off.
 */
function checkInterval(cluster: unknown, at: number): Issue[] {
  const validHours = valueAt(cluster, 'replacements', 'validHours')
  const minutes = valueAt(cluster, 'controller', 'intervalMinutes')
  if (valueAt(cluster, 'controller', 'replacements') !== true) return []
  if (typeof validHours !== 'number' || typeof minutes !== 'number') return []
  if (2 * minutes * 60 <= getMinValiditySeconds({ validHours })) return []
  const message = `the verified list would expire before the controller has run twice. With intervalMinutes: ${minutes}, set at least ${Math.ceil((2 * minutes) / 60) + 1}`
  return [{ path: ['clusters', at, 'replacements', 'validHours'], message }]
}
