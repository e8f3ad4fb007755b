import { AdmissionError } from '../../../errors.ts'
import { isJsonObject, type JsonObject } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import type { Catalog, ServedKind } from '../catalog.ts'
import { decodePatched, withOperations } from '../patched.ts'
import { internalError } from '../status.ts'
import { CallFailure } from './failure.ts'
import { cannotUnmarshal, parseLeniently } from './go-json.ts'
import type { HookResponse } from './response.ts'

/** The operations of a response's patch. Throws `CallFailure` unless it is a list of objects. */
export function readOperations({ patch, patchType }: HookResponse): JsonObject[] {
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
export function applyHookPatch(
  operations: readonly JsonObject[],
  object: JsonObject,
  kind: ServedKind,
  catalog: Catalog,
): JsonObject {
  try {
    return decodePatched(withOperations(object, operations), kind, catalog).object
  } catch (thrown) {
    const isExpected = thrown instanceof AdmissionError || thrown instanceof DecodeError
    throw isExpected ? internalError(thrown.message) : thrown
  }
}
