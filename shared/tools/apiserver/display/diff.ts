import { stringAt } from '../../../json/fields.ts'
import {
  canonicalJson,
  getOwn,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  stringifyJson,
} from '../../../json.ts'
import { escapeCharacter } from '../../../text.ts'
import { isPlainString } from '../../../yaml/scalars.ts'

/** One line of YAML that was kept, added or removed. */
export interface ObjectDiffLine {
  sign: ' ' | '+' | '-'
  text: string
}

type Side = JsonValue | undefined

/** These identifying keys come first. The others follow alphabetically. */
const LEADING_KEYS = ['apiVersion', 'kind', 'name', 'namespace', 'metadata']

/**
 * Diffs two objects as YAML. It compares values rather than lines, so key order does not matter and
 * no search for the shortest edit is needed.
 */
export function diffObjects(before: JsonObject | null, after: JsonObject | null): ObjectDiffLine[] {
  return diffValues(before ?? undefined, after ?? undefined)
}

/** Like `diffObjects`, for any two values. Undefined stands for one that is absent. */
export function diffValues(before: Side, after: Side): ObjectDiffLine[] {
  const lines: ObjectDiffLine[] = []
  addValue(lines, before, after, { indent: '' })
  return lines
}

/** Where a value is written: behind a key, or on its own. */
interface Slot {
  indent: string
  key?: string
}

function addValue(lines: ObjectDiffLine[], before: Side, after: Side, slot: Slot): void {
  const value = before === undefined ? after : before
  if (value === undefined) return
  const inline = formatInline(value)
  if (before !== undefined && after !== undefined) {
    if (inline !== formatInline(after) || Array.isArray(before) !== Array.isArray(after)) {
      addValue(lines, before, undefined, slot)
      addValue(lines, undefined, after, slot)
      return
    }
  }
  const sign = before === undefined ? '+' : after === undefined ? '-' : ' '
  const { indent, key } = slot
  const words = [key === undefined ? '' : `${formatString(key)}:`, inline].filter(Boolean)
  if (words.length > 0) lines.push({ sign, text: indent + words.join(' ') })
  if (Array.isArray(value)) addItems(lines, itemsOf(before), itemsOf(after), indent)
  else if (isJsonObject(value)) {
    addMembers(
      lines,
      membersOf(before),
      membersOf(after),
      key === undefined ? indent : `${indent}  `,
    )
  }
}

const itemsOf = (side: Side) => (Array.isArray(side) ? side : [])
const membersOf = (side: Side) => (isJsonObject(side) ? side : {})

function addMembers(
  lines: ObjectDiffLine[],
  before: JsonObject,
  after: JsonObject,
  indent: string,
): void {
  const keys = [...Object.keys(before), ...Object.keys(after)].sort()
  for (const key of new Set([...LEADING_KEYS, ...keys])) {
    addValue(lines, getOwn(before, key), getOwn(after, key), { indent, key })
  }
}

function addItems(
  lines: ObjectDiffLine[],
  before: JsonValue[],
  after: JsonValue[],
  indent: string,
): void {
  for (const [old, now] of getPairs(before, after)) {
    const start = lines.length
    addValue(lines, old, now, { indent: `${indent}  ` })
    addDash(lines, start, indent)
  }
}

/** Puts an item's dash before its first line, which need not be the same line on both sides. */
function addDash(lines: ObjectDiffLine[], start: number, indent: string): void {
  const dashed = (text: string) => `${indent}- ${text.slice(indent.length + 2)}`
  const first = lines[start]
  if (first === undefined) return
  first.text = dashed(first.text)
  if (first.sign === ' ') return
  let at = start
  while (lines[at]?.sign === first.sign) at++
  const other = lines[at]
  if (other === undefined) return
  if (other.sign === ' ') lines.splice(at, 0, { sign: first.sign, text: other.text })
  other.sign = first.sign === '+' ? '-' : '+'
  other.text = dashed(other.text)
}

/** Pairs items in one pass: by name, by value, and those without either partner by position. */
function* getPairs(before: JsonValue[], after: JsonValue[]): Generator<[Side, Side]> {
  const isOneSided = before.length === 0 || after.length === 0
  const identity = (item: JsonValue) => stringAt(item, 'name') || canonicalJson(item)
  const [oldIds, newIds] = isOneSided ? [[], []] : [before.map(identity), after.map(identity)]
  const lastOld = new Map(oldIds.map((id, index) => [id, index]))
  const lastNew = new Map(newIds.map((id, index) => [id, index]))
  let [old, now] = [0, 0]
  while (old < before.length && now < after.length) {
    const isGone = (lastNew.get(oldIds[old] ?? '') ?? -1) < now
    const isNew = (lastOld.get(newIds[now] ?? '') ?? -1) < old
    if (oldIds[old] === newIds[now] || (isGone && isNew)) yield [before[old++], after[now++]]
    else if (isNew) yield [undefined, after[now++]]
    else yield [before[old++], undefined]
  }
  for (const item of before.slice(old)) yield [item, undefined]
  for (const item of after.slice(now)) yield [undefined, item]
}

/** Undefined for a map or list that takes lines of its own. */
function formatInline(value: JsonValue): string | undefined {
  if (typeof value === 'string') return formatString(value)
  const isFilled = itemsOf(value).length > 0 || Object.keys(membersOf(value)).length > 0
  return isFilled ? undefined : stringifyJson(value)
}

/** Quotes a string where kubectl would read another type, and escapes control characters. */
function formatString(text: string): string {
  const isPlain = /^(--)?[\w/][\w ./:@=+-]*$/.test(text) && !/: |[: ]$/.test(text)
  if (isPlain && isPlainString(text)) return text
  return JSON.stringify(text).replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, escapeCharacter)
}
