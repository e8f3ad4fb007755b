import { getOwn, isJsonEqual, isJsonObject, type JsonValue } from '../json.ts'
import { escapePointer } from './pointer.ts'
import type { JsonPatchOperation } from './types.ts'

/** The JSON patch that turns one value into another. Undefined stands for a member that is absent. */
export function createPatch(
  before: JsonValue | undefined,
  after: JsonValue | undefined,
  path = '',
): JsonPatchOperation[] {
  if (before === after) return []
  if (after === undefined) return [{ op: 'remove', path }]
  if (before === undefined) return [{ op: 'add', path, value: after }]
  if (isJsonObject(before) && isJsonObject(after)) {
    return Object.keys({ ...before, ...after }).flatMap((key) => {
      const [old, now] = [getOwn(before, key), getOwn(after, key)]
      return old === now ? [] : createPatch(old, now, `${path}/${escapePointer(key)}`)
    })
  }
  if (Array.isArray(before) && Array.isArray(after) && after.length >= before.length)
    return after.flatMap((item, index) => createPatch(before[index], item, `${path}/${index}`))
  return isJsonEqual(before, after) ? [] : [{ op: 'replace', path, value: after }]
}
