import { fieldAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'

/** With `pods` or `workloads`, a workload overrides its cluster's `pin` for itself. */
export const PIN_ANNOTATION = 'countersign.dev/pin'

/**
 * What gets digests: Pods but not the templates that they are made from, workloads too, or nothing,
 * as in audit mode. A tag that is left as written is verified as if it were pinned.
 */
export type PinScope = 'pods' | 'workloads' | 'nothing'

/**
 * Returns what is pinned for this object in a cluster with this scope. No annotation overrides audit
 * mode. A Pod has no choice: outside audit mode, all of it is pinned.
 */
export function getPinScopeOf(object: JsonObject | null, ofCluster: PinScope = 'pods'): PinScope {
  if (ofCluster === 'nothing') return ofCluster
  const chosen = fieldAt(object, 'metadata', 'annotations', PIN_ANNOTATION)
  if (chosen === 'workloads' || fieldAt(object, 'kind') === 'Pod') return 'workloads'
  return chosen === 'pods' ? chosen : ofCluster
}
