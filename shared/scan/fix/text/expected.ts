import { grouped } from '../../../grouped.ts'
import { getOwn, isJsonObject, type JsonValue, setOwn } from '../../../json.ts'
import type { FieldEdit } from '../edit.ts'

export function getMember(
  holder: JsonValue | undefined,
  step: string | number,
): JsonValue | undefined {
  if (typeof step === 'number') return Array.isArray(holder) ? holder[step] : undefined
  return isJsonObject(holder) ? getOwn(holder, step) : undefined
}

/** What the edited text must read as. Undefined for a value that is removed. */
export function withEdits(
  value: JsonValue | undefined,
  edits: readonly FieldEdit[],
  depth = 0,
): JsonValue | undefined {
  const [first] = edits
  if (first === undefined) return value
  if (first.path.length === depth) return first.fix.type === 'set' ? first.fix.value : undefined
  const below = grouped(edits, ({ path }) => path[depth] ?? '')
  const edited = (step: string | number) =>
    withEdits(getMember(value, step), below.get(step) ?? [], depth + 1)
  if (Array.isArray(value))
    return value.map((_, index) => edited(index)).filter((item) => item !== undefined)
  const copy = isJsonObject(value) ? { ...value } : {}
  for (const step of below.keys()) {
    const member = edited(step)
    if (member === undefined) delete copy[step]
    else setOwn(copy, String(step), member)
  }
  return copy
}
