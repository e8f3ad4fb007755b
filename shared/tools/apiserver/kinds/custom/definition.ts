import type { GroupVersionKind } from '../../../../admission/types.ts'
import { fieldAt, objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, setOwn } from '../../../../json.ts'
import { memberSchema, PRESERVE, toMergeSchema } from '../../../../schema/custom.ts'
import type { GoType } from '../../../../schema/go/types.ts'
import type { TypeSchema } from '../../../../schema/types.ts'
import type { ServedKind, ServedResource } from '../../catalog.ts'
import { StatusError } from '../../status.ts'
import { pruneResource } from './prune.ts'

const VERBS = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch']
const SUBRESOURCE_VERBS = ['get', 'patch', 'update']

/**
 * The resources of a CustomResourceDefinition; none if it lacks a name for them. A version that is
 * not served has no verbs, but a webhook's rule can still ask for it.
 */
export function customResources(
  definition: JsonObject,
  builtIn: { metadata: GoType; scale: ServedKind },
): ServedResource[] {
  const spec = objectAt(definition, 'spec')
  const group = stringAt(spec, 'group')
  const resource = stringAt(spec, 'names', 'plural')
  return objectsAt(spec, 'versions').flatMap((version) => {
    const gvk = { group, version: stringAt(version, 'name'), kind: stringAt(spec, 'names', 'kind') }
    if ([resource, ...Object.values(gvk)].includes('')) return []
    const kind = customKind(gvk, { definition, version }, builtIn.metadata)
    const entry = (subresource: string, verbs: string[]) => ({
      gvr: { group, version: gvk.version, resource },
      subresource,
      kind: subresource === 'scale' ? builtIn.scale : kind,
      isNamespaced: spec.scope !== 'Cluster',
      verbs: version.served === true ? verbs : [],
    })
    const subresources = ['status', 'scale'].filter((name) =>
      isJsonObject(fieldAt(version, 'subresources', name)),
    )
    return [entry('', VERBS), ...subresources.map((name) => entry(name, SUBRESOURCE_VERBS))]
  })
}

function customKind(
  gvk: GroupVersionKind,
  custom: NonNullable<ServedKind['custom']>,
  metadata: GoType,
): ServedKind {
  const written = fieldAt(custom.version, 'schema', 'openAPIV3Schema')
  // Definitions from before apiextensions.k8s.io/v1 may have no schema, or may turn pruning off.
  const isPruned =
    isJsonObject(written) && fieldAt(custom.definition, 'spec', 'preserveUnknownFields') !== true
  const root = isPruned ? written : { [PRESERVE]: true }
  let schema: TypeSchema | undefined
  return {
    gvk,
    custom,
    get schema() {
      schema ??= toMergeSchema(root, metadata, true)
      return schema
    },
    decode: (value) => pruneResource(value, root, metadata),
    withDefaults: (object) => objectAt(withSchemaDefaults(object, root)),
  }
}

/**
 * Values that a CRD's defaults add to one object. Defaults inside defaulted lists multiply, and
 * etcd would not take an object with this many.
 */
const MAX_DEFAULTED_VALUES = 500_000

/** Sets a CRD's defaults where a field is absent, or null without being nullable. */
function withSchemaDefaults(object: JsonObject, root: JsonObject): JsonValue {
  let added = 0

  function visit(
    given: JsonValue | undefined,
    schema: JsonObject,
    isInDefault: boolean,
  ): JsonValue {
    const isUnset = given === undefined || (given === null && schema.nullable !== true)
    const value = isUnset ? (schema.default ?? null) : given
    const isAdded = isInDefault || isUnset
    if (isAdded && ++added > MAX_DEFAULTED_VALUES) throw tooLarge()
    if (Array.isArray(value))
      return value.map((item) => visit(item, objectAt(schema, 'items'), isAdded))
    if (!isJsonObject(value)) return value
    const result: JsonObject = {}
    for (const key of new Set([...Object.keys(value), ...defaultedKeys(schema)])) {
      setOwn(result, key, visit(fieldAt(value, key), memberSchema(schema, key) ?? {}, isAdded))
    }
    return result
  }

  return visit(object, root, false)
}

function defaultedKeys(schema: JsonObject): string[] {
  const properties = objectAt(schema, 'properties')
  return Object.keys(properties).filter(
    (key) => (fieldAt(properties, key, 'default') ?? null) !== null,
  )
}

function tooLarge(): StatusError {
  return new StatusError({
    code: 413,
    reason: 'RequestEntityTooLarge',
    message: `Request entity too large: the defaults of its CustomResourceDefinition add more than ${MAX_DEFAULTED_VALUES} values`,
  })
}
