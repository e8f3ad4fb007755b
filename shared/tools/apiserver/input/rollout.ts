import { fieldAt, objectAt, stringAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject, type JsonValue } from '../../../json.ts'

/** What a workload's controller does with its Pods after a write. */
export interface Rollout {
  /** How many Pods it starts. */
  starts: number
  /** How many of them are further replicas, which need claims of their own. */
  adds: number
  /** False if the stored version has the same template. */
  isNewTemplate: boolean
  /** The stored version. */
  old: JsonObject | undefined
  /** How many Pods of the stored version it removes. */
  removes: number
  /** How many of those it removes without waiting for a new Pod. */
  removesFirst: number
  /** True if the Pods run only now and then, so that they take no room from others. */
  isScheduled: boolean
}

export const UNCHANGED_WORKLOAD =
  'a workload starts no Pod unless its template changes or it scales up, so its existing Pods are not checked again'

/** Both objects have their defaults. `old` is undefined for a new workload. */
export function planRollout(workload: JsonObject, old?: JsonObject | null): Rollout {
  const isScheduled = workload.kind === 'CronJob'
  const wanted = countPods(workload)
  // A CronJob starts Pods on its schedule, whether it has changed or not.
  if (!old || isScheduled) {
    const none = { old: undefined, removes: 0, removesFirst: 0 }
    return { starts: wanted, adds: wanted, isNewTemplate: true, ...none, isScheduled }
  }
  const before = countPods(old)
  const adds = Math.max(wanted - before, 0)
  const isNewTemplate = hasNewTemplate(workload, old)
  const running = isPaused(workload) ? 0 : countRunning(old)
  const surplus = Math.max(running - wanted, 0)
  const removes = isNewTemplate ? running : surplus
  const removesFirst = Math.min(removes, surplus + countUnavailable(workload, wanted))
  // The controller also keeps trying to start the Pods that a stored workload lacks.
  const missing = workload.kind === 'Job' ? adds : Math.max(wanted - running, 0)
  const starts = isNewTemplate ? wanted : missing
  return { starts, adds, isNewTemplate, old, removes, removesFirst, isScheduled }
}

/** True if the write leaves the controller nothing to create. */
export function isSettled({ starts, isNewTemplate }: Rollout): boolean {
  return starts === 0 && !isNewTemplate
}

/** How many Pods a workload wants at a time. */
export function countPods(workload: JsonObject): number {
  if (workload.kind === 'DaemonSet')
    return countAt(workload, 'status', 'desiredNumberScheduled') || 1
  if (workload.kind === 'Job') return countJobPods(objectAt(workload, 'spec'))
  if (workload.kind === 'CronJob')
    return countJobPods(objectAt(workload, 'spec', 'jobTemplate', 'spec'))
  return countAt(workload, 'spec', 'replicas') ?? 1
}

function countJobPods(spec: JsonObject): number {
  const parallelism = countAt(spec, 'parallelism') ?? 1
  return spec.suspend === true
    ? 0
    : Math.min(parallelism, countAt(spec, 'completions') ?? parallelism)
}

/** A dump says how many Pods there really are. A Job's may have ended long ago. */
function countRunning(stored: JsonObject): number {
  if (stored.kind === 'Job') return 0
  const isObserved = countAt(stored, 'status', 'observedGeneration') !== undefined
  if (!isObserved) return countPods(stored)
  const field = stored.kind === 'DaemonSet' ? 'currentNumberScheduled' : 'replicas'
  return Math.min(countAt(stored, 'status', field) ?? 0, countPods(stored))
}

/** The template of a paused Deployment may have changed without a rollout. */
function hasNewTemplate(workload: JsonObject, old: JsonObject): boolean {
  const [before, after] = [
    objectAt(old, 'spec', 'template'),
    objectAt(workload, 'spec', 'template'),
  ]
  return isPaused(old) || !isJsonEqual(before, after)
}

function isPaused(workload: JsonObject): boolean {
  return fieldAt(workload, 'spec', 'paused') === true
}

/** How many Pods an update may take away before their replacements exist. */
function countUnavailable(workload: JsonObject, wanted: number): number {
  const isDeployment = workload.kind === 'Deployment'
  const strategy = objectAt(workload, 'spec', isDeployment ? 'strategy' : 'updateStrategy')
  if (stringAt(strategy, 'type') === 'Recreate') return Number.POSITIVE_INFINITY
  const { maxUnavailable = 1, maxSurge = 0 } = objectAt(strategy, 'rollingUpdate')
  const round = isDeployment ? Math.floor : Math.ceil
  const unavailable = round(resolveShare(maxUnavailable, wanted))
  return resolveShare(maxSurge, wanted) > 0 ? unavailable : Math.max(unavailable, 1)
}

/** Reads a number of Pods, or a percentage of `total`. */
function resolveShare(share: JsonValue, total: number): number {
  return typeof share === 'string' ? (Number.parseInt(share, 10) * total) / 100 || 0 : Number(share)
}

function countAt(holder: JsonObject, ...path: string[]): number | undefined {
  const value = fieldAt(holder, ...path)
  return typeof value === 'number' ? Math.max(value, 0) : undefined
}
