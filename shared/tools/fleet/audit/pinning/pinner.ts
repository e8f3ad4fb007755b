import type { AdmissionRequest } from '../../../../admission/types.ts'
import { type ForetoldPins, foretellPins } from '../../../../engine/foretell-pins.ts'
import { CallCache } from '../../../../engine/host-calls/call-cache.ts'
import type { InstanceState } from '../../../../engine/instance.ts'
import { withPatches } from '../../../../engine/pinning.ts'
import { writePins } from '../../../../engine/pins.ts'
import type { EngineCall } from '../../../../engine/types.ts'
import { denies } from '../../../../policy/decide.ts'
import { isAboutDigests } from '../../../../policy/glob.ts'
import { hasNamedDigests } from '../../../../policy/may-pin.ts'
import { createView } from '../../../../policy/request-view.ts'
import { isOnTrial } from '../../../../policy/trial.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { FactSet } from '../../../../seal/facts.ts'
import { type AuditPlan, getCommonCall } from '../policies.ts'

export interface PinnedRequest extends ForetoldPins {
  /** The request as validate would get it. */
  request: AdmissionRequest
}

/** Pins a request as a plan's image policies would, with `other` in place of the plan's settings. */
export type Pinner = (
  sent: AdmissionRequest,
  signal: AbortSignal,
  other?: Pick<EngineCall, 'exceptions' | 'granted'>,
) => Promise<PinnedRequest>

/** The image policies of a plan that run at admission. Those for background scans pin nothing. */
export function listAdmitting({ policies }: AuditPlan): CompiledPolicy[] {
  return [...policies.values()].flatMap(({ policy }) => (policy.admission === false ? [] : policy))
}

/**
 * False if validate can stand in for mutate, and evaluate a Pod's tags with their digests. That is
 * faster, and gives admission's verdict unless it matters which policy pins a tag.
 */
export function dependsOnPins(plan: AuditPlan): boolean {
  const policies = listAdmitting(plan)
  const mayMatchDigest = policies
    .flatMap(({ matchImageReferences }) => matchImageReferences)
    .some((each) => !('glob' in each) || isAboutDigests(each.glob))
  const mayMissDigest =
    policies.some((each) => each.mutateDigest && isOnTrial(each)) &&
    policies.some((each) => !each.mutateDigest && denies(each))
  return mayMatchDigest || mayMissDigest || policies.some(hasNamedDigests)
}

/** `instance` has the policies that run at admission. */
export function createPinner(plan: AuditPlan, instance: InstanceState): Pinner {
  return async (sent, signal, other) => {
    const call = {
      ...getCommonCall(plan, signal),
      scope: 'ivpol' as const,
      ...plan.pinning,
      ...other,
    }
    const callCache = new CallCache(new FactSet(), { isSealed: () => false })
    const run = { call, instance, callCache, resolver: instance.createResolver(call, sent) }
    const foretold = await foretellPins(createView(sent), run)
    const patches = writePins(foretold.pins, foretold.digests)
    return { ...foretold, request: withPatches(foretold.view.request, patches) }
  }
}
