import { patchInvalid } from '../../admission/pointer.ts'
import type { JsonPatchOperation } from '../../admission/types.ts'
import { toJson } from '../../cel/run/to-json.ts'
import {
  CelError,
  type CelValue,
  elementsOf,
  isList,
  isMap,
  Message,
  mapEntries,
  typeName,
} from '../../cel/values.ts'
import { isJsonObject, JsonDouble, type JsonObject, type JsonValue } from '../../json.ts'
import { objectAt, objectsAt } from '../fields.ts'

// From the value of a mutation's expression to a patch. Both functions throw `PATCH_INVALID`.

/** The operations of a `list(JSONPatch)`. */
export function operationsOf(value: CelValue): JsonPatchOperation[] {
  const operations = objectsAt(throughProtobuf(jsonOf(value)))
  for (const item of elementsOf(value) ?? [value]) {
    if (!(item instanceof Message) || item.type !== 'JSONPatch') {
      throw patchInvalid(`type mismatch: expected JSONPatch, got ${typeName(item)}`)
    }
    const inner = item.fields.get('value')
    if (inner instanceof Message) checkTypeNames(inner)
  }
  // `applyPatch` checks each operation when its turn comes.
  return operations.map(
    ({ from, ...rest }): JsonObject => ({
      op: '',
      path: '',
      ...(from && { from }),
      ...rest,
    }),
  ) as JsonPatchOperation[]
}

/** The fields that an `Object{…}` sets. */
export function configurationOf(value: CelValue): JsonObject {
  const configuration = objectAt(jsonOf(value))
  if (!(value instanceof Message)) {
    throw patchInvalid(
      `unsupported return type from ApplyConfiguration expression: ${typeName(value)}`,
    )
  }
  checkTypeNames(value)
  return configuration
}

/** Comes first, because it bounds the size of the value. */
function jsonOf(value: CelValue): JsonValue {
  const json = toJson(value)
  if (json instanceof CelError) throw patchInvalid(json.message)
  return json
}

/** A `google.protobuf.Value` has only doubles: `2.0` is written `2`, and a large integer as a string. */
function throughProtobuf(value: JsonValue): JsonValue {
  if (typeof value === 'bigint') return String(value)
  if (value instanceof JsonDouble) return value.value
  if (Array.isArray(value)) return value.map(throughProtobuf)
  if (!isJsonObject(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, throughProtobuf(each)]),
  )
}

function checkTypeNames(root: Message): void {
  const errors = misnamed(root, root.type)
  if (errors.length > 0) throw patchInvalid(`type mismatch: ${errors.join('\n')}`)
}

/** A nested literal is named after the fields that lead to it; lists and maps add nothing. */
function misnamed(value: CelValue, expected: string): string[] {
  if (isList(value)) return [...value].flatMap((item) => misnamed(item, expected))
  if (isMap(value)) return [...mapEntries(value)].flatMap(([, item]) => misnamed(item, expected))
  if (!(value instanceof Message)) return []
  const inner = [...value.fields].flatMap(([name, field]) => misnamed(field, `${expected}.${name}`))
  if (value.type === expected) return inner
  const names = `unexpected type name "${value.type}", expected "${expected}"`
  return [`${names}, which matches field name path from root Object type`, ...inner]
}
