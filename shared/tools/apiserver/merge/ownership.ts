import { fieldAt, objectAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject, type JsonValue, setOwn } from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { assemble, listElements, type MergeElement } from '../../../schema/elements.ts'
import type { TypeSchema } from '../../../schema/types.ts'

// A set of fields has the form of `fieldsV1`: a tree of element ids. A node is itself in the set
// if it has no children, or the child `.`.

type FieldSet = JsonValue | undefined

function isOwned(node: FieldSet): boolean {
  if (node === undefined) return false
  return fieldAt(node, '.') !== undefined || Object.keys(objectAt(node)).length === 0
}

/** Numeric keys sort by value: port 80 comes before port 443. */
function sortKey(id: string): string {
  return id.replace(/(?<=":|^v:)\d+/g, (digits) => digits.padStart(20, '0'))
}

/** The fields that a manager claims by applying this value. */
export function appliedFields(value: JsonValue, schema: TypeSchema): JsonObject {
  const fields: JsonObject = { '.': {} }
  for (const element of listElements(value, schema) ?? []) {
    setOwn(fields, element.id, appliedFields(element.value, element.schema))
  }
  return fields
}

/** The value without the fields that were applied `before` and that none of the `owners` has now. */
export function withoutAbandoned(
  value: JsonValue,
  schema: TypeSchema,
  before: FieldSet,
  owners: FieldSet[],
): JsonValue {
  const elements = before === undefined ? undefined : listElements(value, schema)
  if (elements === undefined) return value
  const kept = elements.flatMap((element) => {
    const previous = fieldAt(before, element.id)
    const claims = owners.map((fields) => fieldAt(fields, element.id))
    // Owning a child keeps a struct's field, but not a list's item or a map's entry.
    const isField = schema.fields?.has(element.step.slice(1))
    const holds = (node: FieldSet) => (isField ? node !== undefined : isOwned(node))
    if (holds(previous) && !claims.some(holds)) return []
    return [
      { ...element, value: withoutAbandoned(element.value, element.schema, previous, claims) },
    ]
  })
  // A container that lost its last element is removed too, even if it has an owner.
  return kept.length === 0 && elements.length > 0 ? null : assemble(kept, value)
}

/** The paths of the owned fields, and whether `next` gives each another value than `live`. */
export function ownedFields(
  live: JsonValue | undefined,
  next: JsonValue,
  schema: TypeSchema,
  fields: FieldSet,
): { path: string; isChanged: boolean }[] {
  if (fields === undefined) return []
  const before = new Map(listElements(live, schema)?.map(({ id, value }) => [id, value]))
  const elements = (listElements(next, schema) ?? []).sort((a, b) =>
    compareTexts(sortKey(a.id), sortKey(b.id)),
  )
  const own = elements
    .filter(({ id }) => isOwned(fieldAt(fields, id)))
    .map((element) => ({
      path: element.step,
      isChanged: isReplaced(before.get(element.id), element),
    }))
  const nested = elements.flatMap(({ id, step, value, schema }) =>
    ownedFields(before.get(id), value, schema, fieldAt(fields, id)).map((field) => ({
      ...field,
      path: step + field.path,
    })),
  )
  return [...own, ...nested]
}

/** A map or list does not change by gaining or losing elements, which have owners of their own. */
function isReplaced(old: JsonValue | undefined, { value, schema }: MergeElement): boolean {
  if (old === undefined) return true
  const sides = [old, value]
    .filter((side) => side !== null)
    .map((side) => listElements(side, schema))
  const isWhole = sides.includes(undefined) || sides.every((elements) => elements?.length === 0)
  return isWhole && !isJsonEqual(old, value)
}
