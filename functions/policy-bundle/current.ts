import type { Platform } from '#functions/adapters/ports.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { type Accepted, acceptPayload, isNewer } from './accept.ts'
import { openBundle } from './envelope.ts'
import { readInTime, unavailable } from './errors.ts'
import { createBundleKey } from './key.ts'
import { describeSource, fetchBundle } from './source/fetch.ts'

type ReadPolicies = (signal: AbortSignal) => Promise<{ deployment: Deployment; sequence?: number }>

/**
 * Reads the policies that are published now, or the embedded ones if the config has no
 * `policyBundle`. Unlike the refresher it has no fallback: it throws `POLICY_BUNDLE_UNAVAILABLE` or
 * `POLICY_BUNDLE_REFUSED`, also for a policy bundle older than one that it has read before.
 */
export function createPolicyReader(deployment: Deployment, platform: Platform): ReadPolicies {
  const { config } = deployment
  const { policyBundle } = config
  if (policyBundle === undefined) return async () => ({ deployment })
  const { now = Date.now } = platform
  const key = createBundleKey(policyBundle, config, platform)
  const where = describeSource(policyBundle.source)
  let newest: Accepted | undefined
  const read = async (signal: AbortSignal) => {
    const fetched = await fetchBundle(policyBundle, undefined, { config, platform, signal })
    const payload = fetched.status === 'found' && (await openBundle(fetched.file, key, signal))
    const accepted =
      payload && ((await acceptPayload(payload, config, newest, now(), deployment)) ?? newest)
    if (!accepted) throw unavailable('there is no body')
    // Another run may have read a newer one meanwhile.
    if (isNewer(accepted, newest)) newest = accepted
    return { deployment: accepted.deployment, sequence: accepted.payload.sequence }
  }
  return (signal) => readInTime(signal, where, read)
}
