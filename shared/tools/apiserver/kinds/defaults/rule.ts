import { objectAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'

/**
 * By Go type, the values of the fields that are unset. A later entry of a list sees what the
 * earlier ones have set. A struct gets its defaults before its members get theirs.
 */
export type DefaultsTable = Readonly<Record<string, Defaults | Defaults[]>>

type Defaults = JsonObject | ((struct: JsonObject) => JsonObject)

/** By Go type, a change that also reaches into members or replaces what is set. */
export type RewriteTable = Readonly<Record<string, (value: JsonObject) => JsonObject>>

/** Defaults that apply if a field has this value; `undefined` stands for an absent field. */
export function when(field: string, value: string | undefined, defaults: JsonObject): Defaults {
  return (struct) => (struct[field] === value ? defaults : {})
}

/** The struct with defaults for the absent members of one of its fields. */
export function fillIn(struct: JsonObject, field: string, defaults: JsonObject): JsonObject {
  return { ...struct, [field]: { ...defaults, ...objectAt(struct, field) } }
}
