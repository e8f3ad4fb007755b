import { applyPatch } from '../../admission/patch.ts'
import { AdmissionError } from '../../errors.ts'
import { isJsonObject, type JsonObject, parseJson, stringifyJson } from '../../json.ts'
import { MAX_PATCHED_CHARS } from '../../limits/api-server.ts'
import { type Catalog, DecodeError, type ServedKind } from '../catalog.ts'
import { asEncoded } from '../encode.ts'
import { stringAt, typeMetaOf } from '../fields.ts'
import { internalError, StatusError, tooLargeToStore } from '../status.ts'
import { CallFailure } from './failure.ts'
import { cannotUnmarshal, parseLeniently } from './go-json.ts'
import type { HookResponse } from './response.ts'

/** The operations of a response's patch. Throws `CallFailure` unless it is a list of objects. */
export function operationsOf({ patch, patchType }: HookResponse): JsonObject[] {
  if (patch === '') return []
  const parsed = parseLeniently(patch)
  if ('error' in parsed) throw undecodable(parsed.error)
  const list = parsed.value ?? []
  if (!Array.isArray(list)) throw undecodable(cannotUnmarshal(list, 'jsonpatch.Patch'))
  const operations = list.map((operation) => {
    if (operation === null || isJsonObject(operation)) return operation ?? {}
    throw undecodable(cannotUnmarshal(operation, 'jsonpatch.Operation'))
  })
  if (operations.length === 0 || patchType === 'JSONPatch') return operations
  throw new CallFailure(`unsupported patch type ${JSON.stringify(patchType)}`)
}

function undecodable(cause: string): CallFailure {
  return new CallFailure(`received undecodable patch in webhook response: ${cause}`)
}

/** The patched object, decoded but without new defaults. Throws a 500 if the patch does not apply. */
export function patchedBy(
  operations: readonly JsonObject[],
  object: JsonObject,
  kind: ServedKind,
  catalog: Catalog,
): JsonObject {
  // A real object has managed fields for these operations to work on; a simulated one does not.
  const relevant = operations.filter((each) => !MANAGED_FIELDS.test(stringAt(each, 'path')))
  try {
    const patched = applyPatch(asEncoded(object), relevant)
    checkBounds(patched)
    // A custom resource is not pruned before it is stored.
    if (kind.custom) return withKind(patched)
    const typed = { ...typeMetaOf(kind.gvk), ...patched }
    return kindNamedBy(typed, kind, catalog).decode(typed).object
  } catch (thrown) {
    if (thrown instanceof RangeError) throw internalError('exceeded max depth')
    const isExpected = thrown instanceof AdmissionError || thrown instanceof DecodeError
    throw isExpected ? internalError(thrown.message) : thrown
  }
}

const MANAGED_FIELDS = /^\/metadata\/managedFields(\/|$)/

/** A few `copy` operations can make an object too large or too deep for the later stages. */
function checkBounds(object: JsonObject): void {
  const text = stringifyJson(object)
  if (text.length > MAX_PATCHED_CHARS) throw tooLargeToStore()
  parseJson(text)
}

function withKind(object: JsonObject): JsonObject {
  if (stringAt(object, 'kind') !== '') return object
  throw new DecodeError(`Object 'Kind' is missing in '${stringifyJson(object)}'`)
}

/** The decoder believes `apiVersion` and `kind`, which a patch may have changed. */
function kindNamedBy(object: JsonObject, sent: ServedKind, catalog: Catalog): ServedKind {
  const own = typeMetaOf(sent.gvk)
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
export function convertedBack(
  patched: JsonObject,
  sent: ServedKind,
  requested: ServedKind,
  catalog: Catalog,
): JsonObject {
  if (sent.custom) {
    return { ...sent.withDefaults(patched), apiVersion: typeMetaOf(requested.gvk).apiVersion }
  }
  const kind = kindNamedBy(patched, sent, catalog)
  if (kind.gvk.kind === sent.gvk.kind) {
    return catalog.convert(kind.withDefaults(patched), kind, requested)
  }
  const internal = `${requested.gvk.group.split('.')[0] || 'core'}.${requested.gvk.kind}`
  const message = `converting (${kind.gvk.version}.${kind.gvk.kind}) to (${internal}): unknown conversion`
  throw new StatusError({ code: 500, reason: '', message })
}
