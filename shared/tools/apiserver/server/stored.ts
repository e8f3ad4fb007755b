import { getName, objectAt, stringAt, withFields, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ServedResource } from '../catalog.ts'
import type { ChainContext, ClusterState, RequestAttributes } from '../context.ts'
import { fixedRandom, generateUid, toTimestamp } from '../generated.ts'
import { IN_TREE_PLUGINS } from '../kinds/plugins/all.ts'
import { prepareObject } from '../kinds/strategy/prepare.ts'
import { NAMESPACES } from '../match.ts'
import { StatusError } from '../status.ts'
import { bareNamespace } from './cluster.ts'

/** No object has one of the first revisions: the API server writes its own objects when it starts. */
const SOME_REVISION = '1000'

/** A context for what happened before the request, and so belongs in no trace. */
export function pastContext(cluster: ClusterState, now: number): ChainContext {
  const ignore = () => undefined
  return {
    cluster,
    now: () => now,
    random: fixedRandom(),
    namespace: (name) => cluster.get(NAMESPACES, '', name) ?? bareNamespace(name),
    report: ignore,
    warn: ignore,
    annotate: ignore,
    assume: ignore,
    assumeValid: ignore,
    dependsOnVersion: ignore,
  }
}

/** The request that once created an object of the cluster. */
export function toCreateRequest(object: JsonObject, resource: ServedResource): RequestAttributes {
  return {
    operation: 'CREATE',
    resource,
    namespace: stringAt(object, 'metadata', 'namespace'),
    name: getName(object),
    user: {},
    dryRun: false,
    object,
    oldObject: null,
    options: null,
  }
}

/**
 * A decoded object as the cluster holds it. One without a uid is a manifest, and gets what the API
 * server would have added without any webhook. The metadata and status that it has are kept.
 */
export function asStored(
  given: JsonObject,
  resource: ServedResource,
  context: ChainContext,
): JsonObject {
  const metadata = objectAt(given, 'metadata')
  if (metadata.uid !== undefined) return given
  const isDeleted = metadata.deletionTimestamp !== undefined
  const isTerminating = isDeleted && given.kind === 'Namespace'
  const isHeld = isDeleted && !isTerminating
  let object = withMetadata(given, {
    uid: generateUid(context),
    resourceVersion: metadata.resourceVersion ?? SOME_REVISION,
    creationTimestamp: metadata.creationTimestamp ?? toTimestamp(context.now()),
    deletionGracePeriodSeconds: metadata.deletionGracePeriodSeconds ?? (isHeld ? 0 : undefined),
  })
  for (const stage of [...IN_TREE_PLUGINS, { mutate: prepareObject }]) {
    try {
      object = stage.mutate?.(toCreateRequest(object, resource), context) ?? object
    } catch (thrown) {
      // The object already exists, so any rule that rejects it now was added later.
      if (!(thrown instanceof StatusError)) throw thrown
    }
  }
  const status = {
    ...objectAt(object, 'status'),
    ...objectAt(given, 'status'),
    ...(isTerminating && { phase: 'Terminating' }),
  }
  if (Object.keys(status).length > 0) object = withFields(object, { status })
  if (Number(metadata.generation) > 0)
    object = withMetadata(object, { generation: metadata.generation })
  return resource.kind.decode(object).object
}
