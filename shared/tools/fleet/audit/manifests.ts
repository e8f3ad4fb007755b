import { toApiVersion } from '../../../admission/workloads.ts'
import { fieldAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { WORKLOAD_RESOURCES } from './resources.ts'

/** The fields in which the status of a workload counts its Pods. */
const POD_COUNTS = ['replicas', 'currentNumberScheduled', 'active']

export function isWorkloadObject({ apiVersion, kind }: JsonObject): boolean {
  return WORKLOAD_RESOURCES.some(
    (each) => each.kind === kind && toApiVersion(each.group) === apiVersion,
  )
}

export function isPodObject({ apiVersion, kind }: JsonObject): boolean {
  return apiVersion === 'v1' && kind === 'Pod'
}

/** True if the workload's status says that it has Pods. A CronJob lists its active Jobs instead. */
export function reportsPods(workload: JsonObject): boolean {
  return POD_COUNTS.some((field) => {
    const count = fieldAt(workload, 'status', field)
    return Array.isArray(count) ? count.length > 0 : Boolean(count)
  })
}

/** True for a Pod that no API server has stored, such as a test of a rendered chart. */
export function isPodManifest(pod: JsonObject): boolean {
  return pod.status === undefined && fieldAt(pod, 'metadata', 'uid') === undefined
}

/** True for a manifest of a custom workload, such as an Argo Rollout. An audit sees only what its controller has created. */
export function isCustomManifest(object: JsonObject): boolean {
  const hasTemplate = Array.isArray(fieldAt(object, 'spec', 'template', 'spec', 'containers'))
  return (
    hasTemplate && !isWorkloadObject(object) && fieldAt(object, 'metadata', 'uid') === undefined
  )
}
