import { getName, stringAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { generatedName, generateUid, toTimestamp } from '../generated.ts'
import { withDistinctOwners } from '../kinds/strategy/owners.ts'
import { alreadyExists, badRequest, notFound, plainError, resourceText } from '../status.ts'
import { inNamespace } from './body.ts'
import { type RoutedRequest, toAttributes } from './route.ts'
import { runMutation, runValidation } from './stages.ts'
import { readStored, store } from './storage.ts'
import { prepareAndValidate } from './validation.ts'

/** Metadata that a client cannot set. */
const SYSTEM_FIELDS = {
  uid: undefined,
  creationTimestamp: undefined,
  deletionTimestamp: undefined,
  deletionGracePeriodSeconds: undefined,
  selfLink: undefined,
  managedFields: undefined,
}

/** Creates a decoded object. Returns the HTTP status. */
export async function create(written: JsonObject, routed: RoutedRequest): Promise<number> {
  const { resource, namespace, stages, run } = routed
  const sent = withDistinctOwners(
    withMetadata(inNamespace(written, namespace), SYSTEM_FIELDS),
    'sent',
    run,
  )
  await runMutation(stages, toAttributes(routed, 'CREATE', sent, null), run)
  const mutated = run.object ?? sent
  const isStored = resource.subresource === '' && resource.verbs.includes('get')
  if (isStored) await store(routed, () => validateNew(mutated, routed))
  else await createVirtual(mutated, routed)
  return 201
}

async function validateNew(mutated: JsonObject, routed: RoutedRequest): Promise<JsonObject> {
  const { request, resource, namespace, run } = routed
  run.begin('object-validation', 'preparation')
  const prefix = stringAt(mutated, 'metadata', 'generateName')
  const name = getName(mutated) || (prefix && generatedName(prefix, run))
  const named = withMetadata(inNamespace(mutated, namespace), {
    name: name || undefined,
    uid: generateUid(run),
    creationTimestamp: toTimestamp(run.now()),
  })
  // Validation gets the name that the client sent, even if a webhook has changed it.
  const attributes = toAttributes({ ...routed, name: routed.name || name }, 'CREATE', named, null)
  const object = await prepareAndValidate(attributes, routed)
  run.begin('storage', 'storage')
  if (!request.dryRun && Number(stringAt(object, 'metadata', 'resourceVersion')) > 0) {
    const message = 'resourceVersion should not be set on objects to be created'
    throw plainError(message)
  }
  if (getName(request.stored) === name || run.cluster.get(resource.gvr, namespace, name)) {
    throw alreadyExists(resource.gvr, name)
  }
  return object
}

/** An Eviction, a Binding, a TokenRequest or a review: admitted and acted on, but never stored. */
async function createVirtual(mutated: JsonObject, routed: RoutedRequest): Promise<void> {
  const { resource, name, stages, run } = routed
  const { gvr, subresource, kind } = resource
  run.begin('object-validation', 'validation')
  const object =
    subresource === 'token' ? withMetadata(mutated, { name: getName(mutated) || name }) : mutated
  if (subresource !== '' && getName(object) !== name) {
    throw badRequest(`name in URL does not match name in ${kind.gvk.kind} object`)
  }
  run.object = object
  await runValidation(stages, toAttributes(routed, 'CREATE', object, null), run)
  const isDefaultAccount = resourceText(gvr) === 'serviceaccounts' && name === 'default'
  if (subresource === '' || isDefaultAccount || !run.cluster.isComplete) return
  if (readStored(routed) === undefined) throw notFound(gvr, name)
}
