import { type ForetoldPins, foretellPins } from '../../../../engine/foretell-pins.ts'
import { CallCache } from '../../../../engine/host-calls/call-cache.ts'
import type { InstanceState } from '../../../../engine/instance.ts'
import { withPatches } from '../../../../engine/pinning.ts'
import { writePins } from '../../../../engine/pins.ts'
import type { EngineCall } from '../../../../engine/types.ts'
import type { JsonObject } from '../../../../json.ts'
import { createView } from '../../../../policy/request-view.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { FactSet } from '../../../../seal/facts.ts'
import { PODS, readObject } from '../objects/stored.ts'
import { type AuditPlan, getCommonCall } from '../policies.ts'

export interface PinnedPod extends ForetoldPins {
  /** The Pod with the digests that mutate would write. */
  object: JsonObject
}

/** Pins a new Pod as a plan's image policies would, with `other` in place of the plan's settings. */
export type Pinner = (
  pod: JsonObject,
  signal: AbortSignal,
  other?: Pick<EngineCall, 'exceptions' | 'granted'>,
) => Promise<PinnedPod>

/** The image policies of a plan that run at admission. Those for background scans pin nothing. */
export function listAdmitting({ policies }: AuditPlan): CompiledPolicy[] {
  return [...policies.values()].flatMap(({ policy }) => (policy.admission === false ? [] : policy))
}

/** `instance` has the policies of `listAdmitting`. */
export function createPinner(plan: AuditPlan, instance: InstanceState): Pinner {
  return async (pod, signal, other) => {
    const { request } = readObject(pod, PODS)
    const call = {
      ...getCommonCall(plan, signal),
      scope: 'ivpol' as const,
      ...plan.pinning,
      ...other,
    }
    const callCache = new CallCache(new FactSet(), { isSealed: () => false })
    const run = { call, instance, callCache, resolver: instance.createResolver(call, request) }
    const foretold = await foretellPins(createView(request), run)
    const patches = writePins(foretold.pins, foretold.digests)
    return { ...foretold, object: withPatches({ ...request, object: pod }, patches).object ?? pod }
  }
}
