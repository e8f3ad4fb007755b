import { getName, objectAt, stringAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { withDistinctOwners } from '../kinds/strategy/owners.ts'
import { toScale } from '../kinds/strategy/scale.ts'
import { badRequest, conflict, notFound, resourceText } from '../status.ts'
import { inNamespace, readBody } from './body.ts'
import { create } from './create.ts'
import { readPatched } from './patch.ts'
import { type RoutedRequest, toAttributes } from './route.ts'
import { runMutation } from './stages.ts'
import { readStored, store, untilUnchanged, withoutManagedFields } from './storage.ts'
import { prepareAndValidate } from './validation.ts'

/** Resources where a PUT creates an object that does not exist. */
const CREATED_BY_PUT =
  /^(endpoints|events(\.events\.k8s\.io)?|limitranges|services|leases\.coordination\.k8s\.io|runtimeclasses\.node\.k8s\.io|\w+\.rbac\.authorization\.k8s\.io)$/

/** A PUT or a PATCH. Returns the HTTP status. */
export async function update(routed: RoutedRequest): Promise<number> {
  const { request, resource, parent, name, run } = routed
  const requested = readRequestedObject(routed)
  const first = readStored(routed)
  if (first === undefined) {
    const creates = request.patch
      ? request.patch.type === 'apply'
      : CREATED_BY_PUT.test(resourceText(resource.gvr))
    if (creates && resource === parent) return create(requested(null), routed)
    throw notFound(resource.gvr, name)
  }
  const attempt = (stored: JsonObject) => {
    const live = resource.subresource === 'scale' ? toScale(stored, parent) : stored
    run.oldObject = withoutManagedFields(live)
    return admit(withDistinctOwners(requested(live), 'sent', run), run.oldObject, routed)
  }
  await store(routed, () => untilUnchanged(first, routed, attempt))
  return 200
}

/** The body of a PUT is read at once. A patch is applied anew in every attempt. */
function readRequestedObject(routed: RoutedRequest): (live: JsonObject | null) => JsonObject {
  const { patch } = routed.request
  if (patch !== undefined) return (live) => atItsUrl(readPatched(live, patch, routed), routed)
  const object = atItsUrl(readBody(routed), routed)
  return () => object
}

function atItsUrl(object: JsonObject, { namespace, name }: RoutedRequest): JsonObject {
  if (getName(object) === name) return withoutManagedFields(inNamespace(object, namespace))
  throw badRequest(
    `the name of the object (${getName(object)}) does not match the name on the URL (${name})`,
  )
}

async function admit(requested: JsonObject, old: JsonObject, routed: RoutedRequest) {
  const { resource, namespace, name, stages, run } = routed
  const attributes = toAttributes(routed, 'UPDATE', requested, old)
  await runMutation(stages, attributes, run)
  const mutated = run.object ?? requested
  run.begin('object-validation', 'preparation')
  const version = stringAt(mutated, 'metadata', 'resourceVersion')
  if (version !== '' && version !== stringAt(old, 'metadata', 'resourceVersion')) {
    const cause =
      'the object has been modified; please apply your changes to the latest version and try again'
    throw conflict(resource.gvr, name, cause)
  }
  const object = withSystemFields(inNamespace(mutated, namespace), objectAt(old, 'metadata'))
  return prepareAndValidate({ ...attributes, object }, routed)
}

/** What a client cannot change is restored. A changed uid is left for validation to refuse. */
function withSystemFields(object: JsonObject, old: JsonObject): JsonObject {
  const own = objectAt(object, 'metadata')
  return withMetadata(object, {
    uid: own.uid ?? old.uid,
    resourceVersion: old.resourceVersion,
    generation: old.generation,
    creationTimestamp: old.creationTimestamp,
    deletionTimestamp: old.deletionTimestamp ?? own.deletionTimestamp,
    deletionGracePeriodSeconds: own.deletionGracePeriodSeconds ?? old.deletionGracePeriodSeconds,
  })
}
