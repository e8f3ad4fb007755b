import { type Diagnosis, fail, ok } from '#cli/common/webhooks/diagnosis.ts'
import type { Phase } from '#shared/admission/response.ts'
import {
  describeMissingRoute,
  getDecidingPhase,
  listRouteProbes,
} from '#shared/tools/fleet/inspect/names.ts'
import { createTestPod } from './pods.ts'
import type { Probe } from './probe.ts'
import { review } from './reviews.ts'

const CHECK = 'routes'

/** Checks that the paths of a function's ValidatingPolicies or MutatingPolicies reach it. Silent without any. */
export async function checkRoutes(probe: Probe, phase: Phase): Promise<Diagnosis[]> {
  const diagnoses: Diagnosis[] = []
  for (const named of listRouteProbes(probe.target.names)) {
    if (getDecidingPhase(named.scope) !== phase) continue
    const reviewed = await review(probe, phase, createTestPod(), named)
    if (reviewed.status === 'answered') {
      diagnoses.push(ok(CHECK, `/${named.scope}/${phase} is served`))
    } else {
      const { found, fix } = describeMissingRoute(named.scope, reviewed.reason)
      diagnoses.push(fail(CHECK, found, fix))
    }
  }
  return diagnoses
}
