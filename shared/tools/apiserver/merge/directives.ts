import { fieldAt } from '../../../json/fields.ts'
import { canonicalJson, type JsonValue } from '../../../json.ts'
import { printed } from '../../../schema/go/format.ts'
import type { TypeSchema } from '../../../schema/types.ts'
import { plainError } from '../status.ts'

// The vocabulary of strategic merge patches, for those who write them and those who apply them.

export const PATCH = '$patch'
export const RETAIN_KEYS = '$retainKeys'
/** These two are followed by the name of a list. */
export const SET_ORDER = '$setElementOrder/'
export const DELETE_FROM = '$deleteFromPrimitiveList/'

export function hasStrategy(schema: TypeSchema, name: 'merge' | 'replace' | 'retainKeys'): boolean {
  return schema.patchStrategy?.includes(name) ?? false
}

/** What identifies an item of a merged list: its merge key, or else its value. */
export function itemId(item: JsonValue, { patchMergeKey: key }: TypeSchema): string {
  const id = key === undefined ? item : fieldAt(item, key)
  if (id !== undefined) return canonicalJson(id)
  throw plainError(`map: ${printed(item)} does not contain declared merge key: ${key}`)
}
