import { fieldAt, objectAt, withFields } from '../../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../../json.ts'
import type { ChainContext, RequestAttributes } from '../../context.ts'

/** What the registry of one kind makes of an object. */
export type Preparation = (
  object: JsonObject,
  request: RequestAttributes,
  context: ChainContext,
) => JsonObject

/** A copy with the value at a dotted path; `undefined` removes it. */
export function withValue(
  object: JsonObject,
  path: string,
  value: JsonValue | undefined,
): JsonObject {
  if (valueAt(object, path) === value) return object
  const [key = '', ...rest] = path.split('.')
  const member = rest.length === 0 ? value : withValue(objectAt(object, key), rest.join('.'), value)
  return withFields(object, { [key]: member })
}

export function valueAt(object: JsonObject | null, path: string): JsonValue | undefined {
  return fieldAt(object, ...path.split('.'))
}

/** A copy that has at these paths what `source` has, or lacks what it lacks. */
export function copyFields(
  source: JsonObject | null,
  object: JsonObject,
  ...paths: string[]
): JsonObject {
  return paths.reduce((result, path) => withValue(result, path, valueAt(source, path)), object)
}

/** One step of a path: a member, or any of several. */
export type EditStep = string | readonly string[]

/**
 * Edits every object that the path leads to, through any lists on the way. What the edit leaves
 * alone keeps its identity.
 */
export function editAt(
  object: JsonObject,
  path: readonly EditStep[],
  edit: (found: JsonObject) => JsonObject,
): JsonObject {
  return editedFrom(object, path, 0, edit)
}

type Edit = (found: JsonObject) => JsonObject

function editedFrom(object: JsonObject, path: readonly EditStep[], at: number, edit: Edit) {
  if (at === path.length) return edit(object)
  const step = path[at] ?? []
  let result = object
  for (const key of typeof step === 'string' ? [step] : step) {
    const before = object[key]
    if (before === undefined) continue
    const after = editedValue(before, path, at + 1, edit)
    if (after !== before) result = { ...result, [key]: after }
  }
  return result
}

function editedValue(
  value: JsonValue,
  path: readonly EditStep[],
  at: number,
  edit: Edit,
): JsonValue {
  if (!Array.isArray(value)) return isJsonObject(value) ? editedFrom(value, path, at, edit) : value
  const items = value.map((item) => editedValue(item, path, at, edit))
  return items.every((item, index) => item === value[index]) ? value : items
}
