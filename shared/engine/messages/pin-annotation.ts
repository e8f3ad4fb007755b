import type { AdmissionRequest } from '../../admission/types.ts'
import { isPod } from '../../admission/workloads.ts'
import { getPodTemplate } from '../../image/extract.ts'
import { PIN_ANNOTATION } from '../../policy/pin-scope.ts'
import { getAnnotation } from '../../seal/annotation.ts'
import { type Pin, takesDigest } from '../pins.ts'

/** Warns of a workload's annotation that has an unknown value, or that is in its Pod template. */
export function warnOfIgnoredAnnotation(request: AdmissionRequest): string[] {
  const template = getPodTemplate(request)
  if (template === undefined) return []
  const chosen = getAnnotation(request.object, PIN_ANNOTATION)
  if (chosen === 'pods' || chosen === 'workloads') return []
  if (chosen !== undefined)
    return [`annotation ${PIN_ANNOTATION} is ignored: set it to "pods" or "workloads"`]
  return getAnnotation(template, PIN_ANNOTATION) === undefined
    ? []
    : [
        `annotation ${PIN_ANNOTATION} is ignored in a Pod template: move it to the workload's own metadata`,
      ]
}

/** Warns of each digest that is written although the annotation asks for none. */
export function warnOfUnwantedPins(
  request: AdmissionRequest,
  pins: readonly Pin[],
  digests: ReadonlyMap<string, string>,
): string[] {
  if (isPod(request) || getAnnotation(request.object, PIN_ANNOTATION) !== 'pods') return []
  const written = pins.filter((pin) => pin.isWritten && takesDigest(pin, digests))
  return written.map(
    ({ policy, image }) =>
      `policy ${policy.name} has pinned ${image} despite ${PIN_ANNOTATION}: pods, because it does not verify that image in every Pod of this object`,
  )
}
