import { objectAt, objectsAt, stringAt, withFields } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { ChainContext } from '../../context.ts'
import { toTimestamp } from '../../generated.ts'
import { resourceText } from '../../status.ts'
import { copyFields, editAt, type Preparation, withValue } from './edit.ts'
import { dropDisabledFields } from './gates.ts'
import { withGeneration } from './generation.ts'
import { resizedSpec } from './pod.ts'

const WRITTEN_METADATA = ['labels', 'annotations', 'finalizers', 'ownerReferences'].map(
  (name) => `metadata.${name}`,
)

/** The metadata that a status update cannot change, by resource or group. Most kinds protect none. */
const PROTECTED: Readonly<Record<string, readonly string[]>> = {
  pods: ['metadata.ownerReferences'],
  'deployments.apps': ['metadata.labels'],
  'servicecidrs.networking.k8s.io': WRITTEN_METADATA,
  'admissionregistration.k8s.io': WRITTEN_METADATA,
  'apiregistration.k8s.io': WRITTEN_METADATA,
  'flowcontrol.apiserver.k8s.io': WRITTEN_METADATA,
  'resource.k8s.io': WRITTEN_METADATA,
  'storage.k8s.io': WRITTEN_METADATA,
}

const status: Preparation = (object, { resource, oldObject }, context) => {
  if (resource.kind.custom)
    return copyFields(object, oldObject ?? {}, 'status', 'metadata.managedFields')
  const key = resourceText(resource.gvr)
  const kept = PROTECTED[key] ?? PROTECTED[resource.gvr.group] ?? []
  const result = copyFields(oldObject, object, 'spec', ...kept)
  if (key === 'pods' && !stringAt(result, 'status', 'qosClass'))
    return copyFields(oldObject, result, 'status.qosClass')
  return resource.gvr.group === 'certificates.k8s.io'
    ? withConditionTimes(result, oldObject, context)
    : result
}

const approval: Preparation = (object, { oldObject }, context) => {
  const stored = copyFields(oldObject, object, 'spec', 'status')
  return withConditionTimes(copyFields(object, stored, 'status.conditions'), oldObject, context)
}

function withConditionTimes(
  object: JsonObject,
  old: JsonObject | null,
  context: ChainContext,
): JsonObject {
  const now = toTimestamp(context.now())
  const stateOf = (condition: JsonObject) => `${condition.type}=${condition.status}`
  const since = new Map(
    objectsAt(old, 'status', 'conditions').map((each) => [stateOf(each), each.lastTransitionTime]),
  )
  return editAt(object, ['status', 'conditions'], (condition) =>
    withFields(condition, {
      lastUpdateTime: condition.lastUpdateTime ?? now,
      lastTransitionTime: condition.lastTransitionTime ?? since.get(stateOf(condition)) ?? now,
    }),
  )
}

/** A subresource that takes one part of a Pod's spec, and ignores every other change. */
function partOfPod(merge: (spec: JsonObject, old: JsonObject) => JsonObject): Preparation {
  return (pod, request, context) => {
    const spec = merge(objectAt(pod, 'spec'), objectAt(request.oldObject, 'spec'))
    const result = withValue(
      copyFields(request.oldObject, pod, 'status', ...WRITTEN_METADATA),
      'spec',
      spec,
    )
    return withGeneration(dropDisabledFields(result, request, context), request, context)
  }
}

/** What an update of each subresource takes from the request. */
export const SUBRESOURCE_PREPARATIONS: Readonly<Record<string, Preparation>> = {
  approval,
  ephemeralcontainers: partOfPod((spec, old) => copyFields(spec, old, 'ephemeralContainers')),
  finalize: (object, { oldObject }) => copyFields(oldObject, object, 'status'),
  resize: partOfPod(resizedSpec),
  // The Scale is written to its parent and read from there again.
  scale: (object, { oldObject }) => copyFields(object, oldObject ?? {}, 'spec'),
  status,
}
