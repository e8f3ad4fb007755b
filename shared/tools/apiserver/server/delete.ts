import {
  fieldAt,
  getName,
  objectAt,
  stringAt,
  stringsAt,
  withMetadata,
} from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { toTimestamp } from '../generated.ts'
import { TYPES_MINOR } from '../kinds/load.ts'
import { conflict, invalid, notFound, resourceText } from '../status.ts'
import { type RoutedRequest, toAttributes } from './route.ts'
import { runMutation, runValidation } from './stages.ts'
import { inRequestedVersion, readStored, untilUnchanged, withoutManagedFields } from './storage.ts'

/** Deletes one object. It stays in `run.object` if finalizers or a grace period keep it. */
export async function deleteObject(routed: RoutedRequest): Promise<void> {
  await checkOptions(routed)
  const stored = readStored(routed)
  if (stored === undefined) throw notFound(routed.resource.gvr, routed.name)
  routed.run.object = await deleteStored(stored, routed)
}

/** Admission sees each object separately, without a name. The first denial stops the deletion. */
export async function deleteCollection(routed: RoutedRequest): Promise<void> {
  const { request, resource, namespace, run } = routed
  await checkOptions(routed)
  if (!run.cluster.isComplete) run.assume('the collection holds only the objects that were given')
  for (const object of run.cluster.list(resource.gvr, namespace)) {
    if (!matchesLabels(request.selector ?? {}, labelsIn(object))) continue
    run.begin('request', getName(object))
    run.end({ outcome: 'passed', reason: 'the next object of the collection' })
    await deleteStored(inRequestedVersion(object, routed), routed)
    run.attempt++
  }
}

async function checkOptions({ request }: RoutedRequest): Promise<void> {
  const { builtInKind } = await import('../kinds/built-in.ts')
  const kind = builtInKind('meta.k8s.io/v1', 'meta/v1.DeleteOptions', TYPES_MINOR)
  const { propagationPolicy = 'Background' } = kind.decode(request.options ?? {}).object
  if (propagationPolicy === 'Background' || COLLECTOR_FINALIZERS.has(`${propagationPolicy}`)) return
  const value = JSON.stringify(propagationPolicy)
  const detail = 'supported values: "Foreground", "Background", "Orphan", "nil"'
  throw invalid(kind.gvk, '', [
    { path: 'propagationPolicy', type: 'Unsupported value', value, detail },
  ])
}

async function deleteStored(stored: JsonObject, routed: RoutedRequest): Promise<JsonObject | null> {
  const { request, resource, run } = routed
  const type = resourceText(resource.gvr)
  const { options = {} } = request
  run.oldObject = withoutManagedFields(stored)
  checkPreconditions(stored, objectAt(options, 'preconditions'), routed)
  const granted = fieldAt(stored, 'metadata', 'deletionGracePeriodSeconds')
  if (type === 'pods' && granted && !(Number(options.gracePeriodSeconds) < Number(granted))) {
    run.end({
      outcome: 'skipped',
      reason: 'the Pod is terminating already, so admission does not run',
    })
    return run.oldObject
  }
  const grace = type === 'pods' && granted !== 0 ? getGracePeriod(stored, options) : undefined
  const current = await untilUnchanged(run.oldObject, routed, (old) => admit(old, grace, routed))
  if (type === 'namespaces') return terminating(current, run.now())
  const finalizers = getFinalizers(current, options, type)
  const marked = markedForDeletion(current, finalizers, grace ?? 0, run.now())
  if (finalizers.length > 0 || grace) return marked
  if (grace === 0 && !request.dryRun) {
    run.begin('storage', 'storage')
    const reason = 'the Pod is marked for deletion, and its removal passes admission once more'
    run.end({ outcome: 'passed', reason })
    run.attempt++
    await admit(marked, grace, routed)
  }
  return null
}

async function admit(old: JsonObject, grace: number | undefined, routed: RoutedRequest) {
  const attributes = toAttributes(routed, 'DELETE', null, old)
  if (grace !== undefined) attributes.options = { ...attributes.options, gracePeriodSeconds: grace }
  await runMutation(routed.stages, attributes, routed.run)
  await runValidation(routed.stages, attributes, routed.run)
  return old
}

const PRECONDITIONS = [
  ['uid', 'UID', 'deleted and then recreated'],
  ['resourceVersion', 'ResourceVersion', 'modified'],
] as const

function checkPreconditions(stored: JsonObject, expected: JsonObject, routed: RoutedRequest): void {
  const { group, kind } = routed.resource.kind.gvk
  for (const [field, label, fate] of PRECONDITIONS) {
    const found = stringAt(stored, 'metadata', field)
    if (expected[field] === undefined || expected[field] === found) continue
    const cause = `the ${label} in the precondition (${stringAt(expected, field)}) does not match the ${label} in record (${found}). The object might have been ${fate}`
    throw conflict({ group, resource: kind }, getName(stored), cause)
  }
}

/** An unscheduled Pod has no grace period. */
function getGracePeriod(pod: JsonObject, options: JsonObject): number {
  const hasEnded = ['Succeeded', 'Failed'].includes(stringAt(pod, 'status', 'phase'))
  if (hasEnded || stringAt(pod, 'spec', 'nodeName') === '') return 0
  const own = fieldAt(pod, 'spec', 'terminationGracePeriodSeconds')
  const seconds = Number(options.gracePeriodSeconds ?? own ?? 0)
  return seconds < 0 ? 1 : seconds
}

const COLLECTOR_FINALIZERS: ReadonlyMap<string, string> = new Map([
  ['Orphan', 'orphan'],
  ['Foreground', 'foregroundDeletion'],
])

/** The propagation policy replaces the garbage collector's finalizers. Two resources orphan by default. */
function getFinalizers(object: JsonObject, options: JsonObject, type: string): string[] {
  const all = stringsAt(object, 'metadata', 'finalizers')
  const others = all.filter((each) => ![...COLLECTOR_FINALIZERS.values()].includes(each))
  const { orphanDependents } = options
  const legacy = orphanDependents ? 'Orphan' : 'Background'
  const policy = orphanDependents === undefined ? stringAt(options, 'propagationPolicy') : legacy
  if (policy !== '') return others.concat(COLLECTOR_FINALIZERS.get(policy) ?? [])
  const orphans = type === 'jobs.batch' || type === 'replicationcontrollers'
  return orphans && others.length === all.length ? [...all, 'orphan'] : all
}

function markedForDeletion(object: JsonObject, finalizers: string[], grace: number, now: number) {
  const { generation, deletionTimestamp } = objectAt(object, 'metadata')
  return withMetadata(object, {
    generation: generation && !deletionTimestamp ? Number(generation) + 1 : generation,
    deletionTimestamp: deletionTimestamp ?? toTimestamp(now + grace * 1000),
    deletionGracePeriodSeconds: grace,
    finalizers: finalizers.length > 0 ? finalizers : undefined,
  })
}

function terminating(namespace: JsonObject, now: number): JsonObject {
  const deletionTimestamp = stringAt(namespace, 'metadata', 'deletionTimestamp') || toTimestamp(now)
  const status = { ...objectAt(namespace, 'status'), phase: 'Terminating' }
  return { ...withMetadata(namespace, { deletionTimestamp }), status }
}
