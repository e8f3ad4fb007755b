import { findController } from '../admission/owner.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { isPod } from '../admission/workloads.ts'
import { lazy } from '../lazy.ts'
import { endsSoon } from '../limits/exceptions.ts'
import { everyExpression } from '../policy/prepare.ts'
import type { Finding } from './finding.ts'
import type { InstanceState } from './instance.ts'

export const loadEndingExceptions = lazy(() => import('./messages/ending-exceptions.ts'))

/** Nobody reads the warnings to a controller, so its objects do not pay for them. */
function isApplied({ operation, subResource, object }: AdmissionRequest): boolean {
  const isWrite = operation === 'CREATE' || operation === 'UPDATE'
  return isWrite && !subResource && !findController(object)
}

/** True if an exception ends soon, and somebody applies this object. */
export function mayWarnOfEnding(request: AdmissionRequest, instance: InstanceState): boolean {
  if (instance.exceptionEnds.length === 0) return false
  const now = instance.options.now()
  return instance.exceptionEnds.some((end) => endsSoon(end, now)) && isApplied(request)
}

/** True if somebody applies a workload. A Pod is admitted once, so a later time means nothing to it. */
export function mayWarnOfTime(request: AdmissionRequest): boolean {
  return !isPod(request) && isApplied(request)
}

export function readsTime({ prepared }: Finding): boolean {
  return everyExpression(prepared.policy).some(({ needs }) => needs.includes('time'))
}
