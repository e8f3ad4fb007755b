import type { AdmissionRequest } from '../admission/types.ts'
import { getPodTemplate } from '../image/extract.ts'
import { objectsAt, stringAt } from '../json/fields.ts'
import { getPinScopeOf } from '../policy/pin-scope.ts'
import type { EngineRun } from './instance.ts'

// Under `pin: pods`, a workload belongs to the tool that writes it. Mutate adds no seal to a template
// that it does not pin, and validate verifies the images itself.

/** The field managers of Terraform's provider: for `kubernetes_manifest`, and for typed resources. */
const TERRAFORM_MANAGERS: readonly string[] = ['Terraform', 'HashiCorp']

/** True for a workload under `pin: pods`, unless `onMissing: deny` demands a seal of everything. */
export function needsNoSeal(request: AdmissionRequest, { call, instance }: EngineRun): boolean {
  const isPods = call.pin === 'pods' || call.hasPinPods === true
  return (
    instance.options.outcomes.onMissing !== 'deny' &&
    getPinScopeOf(request.object, isPods ? 'pods' : undefined) === 'pods' &&
    getPodTemplate(request) !== undefined
  )
}

/**
 * True for such a workload that Terraform manages. It gets back no digest and no annotation either,
 * because an apply fails, or its plan is never empty, if anything else is stored than what was sent.
 */
export function mustStayAsSent(request: AdmissionRequest, run: EngineRun): boolean {
  return needsNoSeal(request, run) && isManagedByTerraform(request)
}

export function isManagedByTerraform(request: AdmissionRequest): boolean {
  return objectsAt(request.object, 'metadata', 'managedFields')
    .map((entry) => stringAt(entry, 'manager'))
    .concat(stringAt(request.options, 'fieldManager'))
    .some((manager) => TERRAFORM_MANAGERS.includes(manager))
}
