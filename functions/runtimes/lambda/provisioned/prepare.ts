import { createApp } from '#functions/app.ts'
import { warmUp } from '../../warm-up.ts'
import { answerPing, type PingedInstance } from '../ping.ts'
import { rehearse } from './rehearse.ts'

/**
 * Does in a provisioned instance's init, for which nobody waits, what its first review would
 * otherwise compile and load. No cache lasts longer for it.
 */
export async function prepareProvisioned(instance: PingedInstance): Promise<void> {
  const { deployment, platform, phases } = instance
  await warmUp(deployment, platform, phases)
  await rehearse(deployment, platform, phases)
  // What it reads may have expired by the first review, but the AWS SDK and TLS stay ready.
  await answerPing(withoutPolicyBundle(instance), () => Number.POSITIVE_INFINITY)
}

/**
 * Leaves the real app alone if it follows a policy bundle. Init may be days before the first review,
 * which has to wait for the newest bundle, and from which the age of the policies counts.
 */
function withoutPolicyBundle(instance: PingedInstance): PingedInstance {
  const { policyBundle, ...config } = instance.deployment.config
  if (policyBundle === undefined) return instance
  const deployment = { ...instance.deployment, config }
  const platform = { ...instance.platform, log: () => undefined }
  const app = createApp(deployment, platform, instance.phases)
  return { ...instance, deployment, app, renewing: app }
}
