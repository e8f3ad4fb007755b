import { type Diagnosis, fail, ok } from '#cli/common/webhooks/diagnosis.ts'
import { describeMissingRoute, listRouteProbes } from '#functions/fleet/deployment-check.ts'
import { createTestPod } from './pods.ts'
import type { Probe } from './probe.ts'
import { review } from './reviews.ts'

const CHECK = 'routes'

/** Checks that the paths of ValidatingPolicies reach validate. Silent for a cluster without any. */
export async function checkRoutes(probe: Probe): Promise<Diagnosis[]> {
  const diagnoses: Diagnosis[] = []
  for (const named of listRouteProbes(probe.target.names)) {
    const reviewed = await review(probe, 'validate', createTestPod(), named)
    if (reviewed.status === 'answered') {
      diagnoses.push(ok(CHECK, `/${named.scope}/validate is served`))
    } else {
      const { found, fix } = describeMissingRoute(named.scope, reviewed.reason)
      diagnoses.push(fail(CHECK, found, fix))
    }
  }
  return diagnoses
}
