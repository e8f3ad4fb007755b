import { applyPatch } from '../../admission/patch.ts'
import { stringAt } from '../../json/fields.ts'
import { type JsonObject, parseJson, stringifyJson } from '../../json.ts'
import { MAX_PATCHED_CHARS } from '../../limits/api-server.ts'
import { DecodeError } from '../../schema/types.ts'
import { getTypeMeta } from './api-version.ts'
import type { Catalog, ServedKind } from './catalog.ts'
import { toEncoded } from './encode.ts'
import { internalError, plainError, tooLargeToStore } from './status.ts'

/**
 * Operations in the patch of a webhook or policy. The API server has no such bound, but each
 * insertion may move a whole list.
 */
const MAX_MUTATOR_PATCH_OPERATIONS = 50_000

const MANAGED_FIELDS = /^\/metadata\/managedFields(\/|$)/

/** Applies the JSON patch of a webhook or policy. Throws `PATCH_INVALID` if it does not apply. */
export function withOperations(object: JsonObject, operations: readonly JsonObject[]): JsonObject {
  if (operations.length > MAX_MUTATOR_PATCH_OPERATIONS) {
    throw internalError(`more than ${MAX_MUTATOR_PATCH_OPERATIONS} operations cannot be simulated`)
  }
  // A real object has managed fields for these operations to work on; a simulated one does not.
  const relevant = operations.filter((each) => !MANAGED_FIELDS.test(stringAt(each, 'path')))
  return withinBounds(() => applyPatch(toEncoded(object), relevant))
}

/** A few copies can make an object too large or too deep for the later stages. */
export function withinBounds(patch: () => JsonObject): JsonObject {
  try {
    const object = patch()
    const text = stringifyJson(object)
    if (text.length > MAX_PATCHED_CHARS) throw tooLargeToStore()
    parseJson(text)
    return object
  } catch (thrown) {
    throw thrown instanceof RangeError ? internalError('exceeded max depth') : thrown
  }
}

/** Decodes the result of a JSON patch, without new defaults. Throws `DecodeError`. */
export function decodePatched(
  patched: JsonObject,
  kind: ServedKind,
  catalog: Catalog,
): ReturnType<ServedKind['decode']> {
  // A custom resource is not pruned before it is stored.
  if (kind.custom) return { object: withKind(patched), unknownFields: [] }
  const typed = { ...getTypeMeta(kind.gvk), ...patched }
  return kindNamedBy(typed, kind, catalog).decode(typed)
}

function withKind(object: JsonObject): JsonObject {
  if (stringAt(object, 'kind') !== '') return object
  throw new DecodeError(`Object 'Kind' is missing in '${stringifyJson(object)}'`)
}

/** The decoder believes `apiVersion` and `kind`, which a patch may have changed. */
function kindNamedBy(object: JsonObject, sent: ServedKind, catalog: Catalog): ServedKind {
  const own = getTypeMeta(sent.gvk)
  const apiVersion = stringAt(object, 'apiVersion') || own.apiVersion
  const kind = stringAt(object, 'kind') || own.kind
  if (apiVersion === own.apiVersion && kind === own.kind) return sent
  const found = catalog.resourceOf(apiVersion, kind)?.kind
  if (found !== undefined && !found.custom) return found
  throw new DecodeError(
    `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)} in scheme "pkg/api/legacyscheme/scheme.go:30"`,
  )
}

/** A patched object with its defaults, back in the version of the request. */
export function convertBack(
  patched: JsonObject,
  sent: ServedKind,
  requested: ServedKind,
  catalog: Catalog,
  staysVersioned = false,
): JsonObject {
  if (sent.custom) {
    return { ...sent.withDefaults(patched), apiVersion: getTypeMeta(requested.gvk).apiVersion }
  }
  const kind = kindNamedBy(patched, sent, catalog)
  if (kind.gvk.kind === sent.gvk.kind) {
    return catalog.convert(kind.withDefaults(patched, { staysVersioned }), kind, requested)
  }
  const internal = `${requested.gvk.group.split('.')[0] || 'core'}.${requested.gvk.kind}`
  const message = `converting (${kind.gvk.version}.${kind.gvk.kind}) to (${internal}): unknown conversion`
  throw plainError(message)
}
