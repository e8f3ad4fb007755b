import { objectAt } from '../json/fields.ts'
import { findController, hasCustomController } from './owner.ts'
import type { AdmissionRequest } from './types.ts'
import { isPod } from './workloads.ts'

/** Such as `pod-template-hash`, `rollouts-pod-template-hash` and `controller-revision-hash`. */
const REVISION_LABEL = /(template|revision)-hash$/

/** A key is kept in a cache, characters. That of a valid Pod has less than half as many. */
const MAX_KEY_CHARS = 1024

/**
 * Returns a key that is the same for the new Pods of one owner and revision, and undefined for any
 * other request. A Job has no revision label, because its template cannot change. An operator's Pods
 * need one: those of a workflow have one owner, and a step may run what the step before has pushed.
 */
export function getRolloutKey(request: AdmissionRequest): string | undefined {
  const { object, namespace, operation } = request
  if (operation !== 'CREATE' || !isPod(request)) return undefined
  const owner = findController(object)?.uid
  if (owner === undefined) return undefined
  const labels = Object.entries(objectAt(object, 'metadata', 'labels'))
  const revision = labels.filter(([name]) => REVISION_LABEL.test(name))
  if (revision.length === 0 && hasCustomController(object)) return undefined
  const key = JSON.stringify([namespace, owner, revision])
  return key.length <= MAX_KEY_CHARS ? key : undefined
}
