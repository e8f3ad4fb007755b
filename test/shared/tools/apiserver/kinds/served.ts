import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import type { ServedKind } from '#shared/tools/apiserver/catalog.ts'
import { loadCatalog, TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'

export const catalog = await loadCatalog({ minor: TYPES_MINOR, definitions: [] })

/** `Pod` or `apps/v1 Deployment`. */
export function kindOf(name: string): ServedKind {
  const [kind = '', apiVersion = 'v1'] = name.split(' ').reverse()
  return catalog.resourceOf(apiVersion, kind)!.kind
}

/** An object with nothing but this value, at a path such as `spec.containers.0.image`. It is frozen along the path. */
export function holding(path: string, value: JsonValue): JsonObject {
  const wrap = (inner: unknown, key: string) =>
    Object.freeze(key === '0' ? [inner] : { [key]: inner })
  return path.split('.').reduceRight(wrap, value) as JsonObject
}

export function valueAt(object: JsonValue, path: string): JsonValue | undefined {
  return path.split('.').reduce<JsonValue | undefined>((value, key) => {
    if (Array.isArray(value)) return value[Number(key)]
    return isJsonObject(value) ? value[key] : undefined
  }, object)
}
