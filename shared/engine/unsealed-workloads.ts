import type { AdmissionRequest } from '../admission/types.ts'
import { getPodTemplate } from '../image/extract.ts'
import { objectsAt, stringAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'
import { getPinScopeOf } from '../policy/pin-scope.ts'
import type { EngineRun } from './instance.ts'
import type { EngineCall } from './types.ts'

// Under `pin: pods`, a workload belongs to the tool that writes it. Mutate adds no seal to a template
// that it does not pin, and validate verifies the images itself.

/** True for a workload under `pin: pods`, unless `onMissing: deny` requires a seal everywhere. */
export function needsNoSeal(request: AdmissionRequest, { call, instance }: EngineRun): boolean {
  return instance.options.outcomes.onMissing !== 'deny' && isUnderPinPods(request, call)
}

/** True for a workload that has `pin: pods` from its cluster or its annotation, also in audit mode. */
export function isUnderPinPods(request: AdmissionRequest, call: EngineCall): boolean {
  const ofCluster = call.pin === 'workloads' || call.hasPinWorkloads ? 'workloads' : 'pods'
  return (
    getPinScopeOf(request.object, ofCluster) === 'pods' && getPodTemplate(request) !== undefined
  )
}

/**
 * True if Terraform writes a workload that needs no seal. Mutate must then add no digest and no
 * annotation: if the stored object differs from the one sent, the apply fails or the plan is never
 * empty.
 */
export function mustStayAsSent(request: AdmissionRequest, run: EngineRun): boolean {
  return needsNoSeal(request, run) && isFromTerraform(request)
}

/**
 * `kubernetes_manifest` names its field manager in the request. The typed resources name none, and
 * the API server enters them into `managedFields` under the start of their User-Agent.
 */
export function isFromTerraform({ options, object }: AdmissionRequest): boolean {
  const named = stringAt(options, 'fieldManager')
  if (named !== '') return named === 'Terraform'
  return listManagers(object).includes('HashiCorp')
}

export function listManagers(object: JsonObject | null): string[] {
  return objectsAt(object, 'metadata', 'managedFields').map((entry) => stringAt(entry, 'manager'))
}
