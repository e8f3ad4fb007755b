import { patchInvalid } from '../admission/pointer.ts'
import { toJson } from '../cel/run/to-json.ts'
import {
  CelError,
  type CelValue,
  isList,
  isMap,
  Message,
  mapEntries,
  typeName,
} from '../cel/values.ts'
import type { JsonValue } from '../json.ts'

// Reads the `Object` and `JSONPatch` literals of a mutation. Each function throws `PATCH_INVALID`.

/** Comes first, because it bounds the size of the value. */
export function getJson(value: CelValue): JsonValue {
  const json = toJson(value)
  if (json instanceof CelError) throw patchInvalid(json.message)
  return json
}

/** `dyn` gets other types past the checker. */
export function checkedOperation(item: CelValue): Message {
  if (!(item instanceof Message) || item.type !== 'JSONPatch') {
    throw patchInvalid(`type mismatch: expected JSONPatch, got ${typeName(item)}`)
  }
  for (const [name, field] of item.fields) {
    if (name === 'value' || typeof field === 'string') continue
    throw patchInvalid(`unexpected type ${typeName(field)} for JSONPatchType '${name}' field`)
  }
  return item
}

export function checkConfiguration(value: CelValue): asserts value is Message {
  if (!(value instanceof Message)) {
    throw patchInvalid(
      `unsupported return type from ApplyConfiguration expression: ${typeName(value)}`,
    )
  }
  checkTypeNames(value)
}

export function checkTypeNames(root: Message): void {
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
