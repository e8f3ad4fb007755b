import type { GroupVersionKind } from '../../../admission/types.ts'
import { isJsonObject, type JsonObject } from '../../../json.ts'
import type { ServedKind, ServedResource, TypeSchema } from '../../catalog.ts'
import { fieldAt, objectAt, objectsAt, stringAt } from '../../fields.ts'
import type { GoType } from '../go/types.ts'
import { withSchemaDefaults } from './defaults.ts'
import { pruneResource } from './prune.ts'
import { mergeSchemaOf, PRESERVE } from './schema.ts'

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
      schema ??= mergeSchemaOf(root, metadata, true)
      return schema
    },
    decode: (value) => pruneResource(value, root, metadata),
    withDefaults: (object) => objectAt(withSchemaDefaults(object, root)),
  }
}
