// What the server under test has beyond the built-in types, as far as the model knows of it.
import { listAt, objectAt, withFields } from '#shared/json/fields.ts'
import { isJsonEqual, type JsonObject } from '#shared/json.ts'
import type { ServedKind } from '#shared/tools/apiserver/catalog.ts'
import { TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { findMinorWithField, NEWER_KINDS } from '#shared/tools/apiserver/kinds/newer.ts'
import type { OpenApiSchema } from './api-documents.ts'
import { SERVER_MINOR } from './version.ts'

export function isNewerKind(apiVersion: string, kind: string): boolean {
  return (NEWER_KINDS.get(`${apiVersion} ${kind}`) ?? Infinity) <= SERVER_MINOR
}

/** Without the newer fields that the server fills in by itself. */
export function withoutNewerDefaults(object: JsonObject): JsonObject {
  if (object.kind === 'CSINode' && isJsonEqual(object.status ?? null, {}))
    return withFields(object, { status: undefined })
  const spec = objectAt(object, 'spec')
  return object.kind === 'CSIDriver' && spec.preventPodSchedulingIfMissing === false
    ? { ...object, spec: withFields(spec, { preventPodSchedulingIfMissing: undefined }) }
    : object
}

/** A known difference: the model keeps a ResourceSlice's empty `devices`, which newer servers leave out. */
export function withoutEmptyDevices(object: JsonObject): JsonObject {
  const spec = objectAt(object, 'spec')
  return SERVER_MINOR > TYPES_MINOR &&
    object.kind === 'ResourceSlice' &&
    listAt(spec, 'devices').length === 0
    ? { ...object, spec: withFields(spec, { devices: undefined }) }
    : object
}

/** Newer servers also name Go's embedded structs in the path of a field, as in `spec.PersistentVolumeSource.fc`. */
export function withoutEmbeddedStructs(message: string): string {
  return SERVER_MINOR > TYPES_MINOR
    ? message.replace(/(?<=Go struct field \S+)\.[A-Z]\w*(?=\.)/g, '')
    : message
}

export function withoutNewerFields(schema: OpenApiSchema, kind: ServedKind): OpenApiSchema {
  return withoutFields(
    schema,
    (path) => findMinorWithField(path, kind, { minor: SERVER_MINOR }) !== undefined,
  )
}

/** A copy of a schema. Below a type that contains itself, nothing is left out. */
function withoutFields(
  schema: OpenApiSchema,
  isLeftOut: (path: string) => boolean,
  path = '',
  above: readonly (string | undefined)[] = [],
): OpenApiSchema {
  const { $ref, properties, items, additionalProperties: values } = schema
  if ($ref !== undefined && above.includes($ref)) return schema
  const copy = (inner: OpenApiSchema, at: string) =>
    withoutFields(inner, isLeftOut, at, [...above, $ref])
  const members = Object.entries(properties ?? {}).flatMap(([name, member]) => {
    const at = path ? `${path}.${name}` : name
    return isLeftOut(at) ? [] : [[name, copy(member, at)]]
  })
  return {
    ...schema,
    ...(properties && { properties: Object.fromEntries(members) }),
    ...(items && { items: copy(items, path) }),
    ...(typeof values === 'object' && { additionalProperties: copy(values, `${path}.key`) }),
  }
}
