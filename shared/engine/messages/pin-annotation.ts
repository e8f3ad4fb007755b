import { fieldAt } from '../../json/fields.ts'
import { PIN_ANNOTATION } from '../../policy/pin-scope.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { isPod, type Pin } from '../pinning.ts'

/** Warns where a workload does not get the pinning that its annotation asks for. */
export function warnOfPinAnnotation({ request }: RequestView, written: readonly Pin[]): string[] {
  const chosen = fieldAt(request.object, 'metadata', 'annotations', PIN_ANNOTATION)
  if (chosen === undefined || chosen === 'workloads' || isPod(request)) return []
  if (chosen !== 'pods')
    return [`annotation ${PIN_ANNOTATION} is ignored: set it to "pods" or "workloads"`]
  return written.map(
    ({ policy, image }) =>
      `policy ${policy.name} has pinned ${image} despite ${PIN_ANNOTATION}: pods, because it does not verify that image in every Pod of this object`,
  )
}
