import { REJECTION_TTL_MS } from '../limits/cache.ts'
import { denies, failsOpen } from '../policy/decide.ts'
import { markIfCounted } from '../policy/prepare.ts'
import type { CachedRun } from './apply-policies.ts'
import type { Finding } from './finding.ts'
import { getPayload } from './host-calls/payload.ts'
import type { Learned } from './host-calls/settled.ts'

/**
 * Looks for newer attestations than those on which a denial rests. A verified attestation is cached
 * for minutes, but whoever is denied for an old scan pushes a new one and tries again at once.
 * Returns true if it has put one into the call cache, so that the policies must be evaluated again.
 */
export async function recheckAttestations(
  findings: readonly Finding[],
  run: CachedRun,
): Promise<boolean> {
  const { call, callCache, resolver } = run
  // Audit mode denies nothing. The template of a custom workload has its pin scope in any mode.
  if (call.pin === 'nothing' && call.workload === undefined) return false
  const used = findings
    .filter(isDenialByPayload)
    .flatMap(({ learned = [] }) => learned)
    .filter((each) => mayBeOutdated(each, run))
  const replaced = await Promise.all(
    used.map(async ({ query, settled }) => {
      const newest = await resolver.recheck(query)
      // An outage must not turn the failure into an error, which `failurePolicy: Ignore` would admit.
      if (newest?.status !== 'verified' || 'unread' in newest) return false
      const isSame = getPayload(newest).blob?.digest === getPayload(settled).blob?.digest
      if (isSame && !('unread' in settled)) return false
      callCache.settle(query, newest)
      return true
    }),
  )
  return replaced.includes(true)
}

function isDenialByPayload({ status, prepared: { policy } }: Finding): boolean {
  return (
    (status === 'fail' || (status === 'error' && !failsOpen(policy))) &&
    denies(policy) &&
    policy.attestations.some((each) => !markIfCounted(policy, each).isOnlyCounted)
  )
}

function mayBeOutdated(
  { query, settled }: Learned,
  { callCache, resolver, instance }: CachedRun,
): boolean {
  if (query.attestation === undefined || callCache.isSealed(query.image)) return false
  // A search that this request could not finish is not repeated.
  if (settled.status === 'verified') return !('unread' in settled) || resolver.isCached(settled)
  // Mutate has rechecked what a new seal has, and may know a newer scan than this instance does.
  const sealAge = instance.options.now() - (resolver.sealedAt ?? 0)
  return settled.status === 'sealed' && sealAge >= REJECTION_TTL_MS
}
