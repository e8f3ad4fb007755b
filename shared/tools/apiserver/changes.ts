import { getOwn, isJsonEqual, isJsonObject, type JsonValue } from '../../json.ts'
import type { ObjectChange } from './trace.ts'

type Side = JsonValue | undefined

/** The smallest values that differ between two objects. */
export function findChanges(before: Side, after: Side, path = ''): ObjectChange[] {
  if (before === after) return []
  if (isJsonObject(before) && isJsonObject(after)) {
    const keys = new Set([...Object.keys(before), ...Object.keys(after)])
    return [...keys].flatMap((key) =>
      findChanges(getOwn(before, key), getOwn(after, key), memberPath(path, key)),
    )
  }
  if (Array.isArray(before) && Array.isArray(after)) return listChanges(before, after, path)
  if (before !== undefined && after !== undefined && isJsonEqual(before, after)) return []
  return [{ path, ...(before !== undefined && { before }), ...(after !== undefined && { after }) }]
}

/** Leaves out the common end, so that an item put in front is one addition. */
function listChanges(before: JsonValue[], after: JsonValue[], path: string): ObjectChange[] {
  const shorter = Math.min(before.length, after.length)
  const isCommon = (back: number) => isJsonEqual(before.at(-back) ?? null, after.at(-back) ?? null)
  let common = 0
  while (common < shorter && isCommon(common + 1)) common++
  const old = before.slice(0, before.length - common)
  const now = after.slice(0, after.length - common)
  const longer = old.length > now.length ? old : now
  return longer.flatMap((_, index) => findChanges(old[index], now[index], `${path}[${index}]`))
}

function memberPath(path: string, key: string): string {
  if (!/^[\w-]+$/.test(key)) return `${path}[${key}]`
  return path === '' ? key : `${path}.${key}`
}
