import { getPodTemplate } from '../../../../image/extract.ts'
import { getPinScopeOf } from '../../../../policy/pin-scope.ts'
import { readAddedDigests } from '../added-digests.ts'
import { createAuditInstance, type EvaluationPorts, POD_TIMEOUT_MS } from '../evaluate-pod.ts'
import type { VariantPlan } from '../objects/plan.ts'
import { type StoredObject, withAddedDigests } from '../objects/stored.ts'
import { withWorkTimeout } from '../pauses.ts'
import type { SharedPlan } from '../plans.ts'
import type { Template } from '../templates/list.ts'
import { createPinner, type Pinner } from './pinner.ts'

// A workload whose template is pinned has to pass with its tags and with their digests, because its
// Pods name the digests.

/** True for a manifest whose template gets its digests when it is applied. */
export function isAboutToBePinned(
  { self, object }: Pick<Template, 'self' | 'object'>,
  { plan }: SharedPlan,
): boolean {
  return self.uid === undefined && getPinScopeOf(object, plan.pinning?.pin) === 'workloads'
}

export function createWorkloadPinner(plan: VariantPlan, ports: EvaluationPorts): Pinner {
  const admitting = plan.variants.filter(({ admission }) => admission !== false)
  return createPinner(plan, createAuditInstance(admitting, ports))
}

/** Returns the function that gives a workload the digests that mutate has added, or would add. */
export function createWorkloadReader(shared: SharedPlan, ports: EvaluationPorts) {
  const pin = createWorkloadPinner(shared.owned.plan, ports)
  return async (stored: StoredObject): Promise<StoredObject> => {
    const { self, request } = stored
    if (request.object === null || !getPodTemplate(request)) return stored
    if (!isAboutToBePinned({ self, object: request.object }, shared))
      return withAddedDigests(stored, readAddedDigests(request.object).recorded)
    const pinned = await withWorkTimeout(ports, POD_TIMEOUT_MS, 'pinning a workload', (signal) =>
      pin(request, signal),
    )
    return { ...stored, request: pinned.request, current: stored.current ?? stored }
  }
}
