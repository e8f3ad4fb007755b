import { parseQuantity } from '../../../cel/library/quantity.ts'
import { CelError } from '../../../cel/values.ts'
import { fieldAt } from '../../../json/fields.ts'
import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  stringifyJson,
} from '../../../json.ts'
import { canonicalQuantity } from '../../../schema/go/quantity.ts'
import type { FailingField } from '../report.ts'

type Held = JsonValue | undefined

/** The keys that identify list items. A volume can be mounted twice, so its name comes later. */
const ITEM_KEYS = ['mountPath', 'devicePath', 'name']

/** Fields that the API server fills in from a sibling, in the same version or by conversion. */
const FILLED_FROM = new Map<string | number, string>([
  ['name', 'generateName'],
  ['serviceAccountName', 'serviceAccount'],
  ['serviceAccount', 'serviceAccountName'],
  ['metrics', 'targetCPUUtilizationPercentage'],
  ['targetCPUUtilizationPercentage', 'metrics'],
])

/**
 * Maps fields of the object that admission saw to the manifest that it was made from. A field
 * without a sure counterpart becomes its nearest parent, and loses its fix.
 */
export function toWrittenFields(
  fields: readonly FailingField[],
  seen: JsonObject,
  written: JsonObject,
): readonly FailingField[] {
  if (seen === written || fields.every((field) => writtenField(field, seen, written) === field))
    return fields
  const exact = new Map<string, FailingField>()
  const parents = new Map<string, FailingField>()
  for (const field of fields) {
    const mapped = writtenField(field, seen, written)
    const group = mapped.path.length < field.path.length ? parents : exact
    group.set(JSON.stringify(mapped.path), mapped)
  }
  return [...new Map([...exact, ...parents]).values()]
}

/** Returns the same field instance if nothing differs. */
function writtenField(field: FailingField, seen: JsonObject, written: JsonObject): FailingField {
  if (seen.kind === 'Secret' && field.path[0] === 'data') return secretField(field, written)
  const isConverted = seen.apiVersion !== written.apiVersion && field.path[0] !== 'metadata'
  let { path } = field
  let there: Held = seen
  let here: Held = written
  let depth = 0
  for (const step of field.path) {
    const own: string | number = typeof step === 'number' ? writtenIndex(there, here, step) : step
    if (own === -1) return { path: path.slice(0, depth) }
    if (own !== step) path = path.with(depth, own)
    const next: Held = fieldAt(here, own) ?? undefined
    there = fieldAt(there, step)
    if (next === undefined && there !== undefined) {
      const source = FILLED_FROM.get(step)
      if (source && fieldAt(here, source) !== undefined)
        return { path: [...path.slice(0, depth), source] }
      if (isConverted) return { path: path.slice(0, depth) }
    }
    here = next
    depth++
  }
  if (field.fix) {
    const canAdd = field.fix.type === 'set' && !isConverted
    if (!(here === undefined ? canAdd : arrives(here, there))) return { path }
  }
  return path === field.path ? field : { ...field, path }
}

/** False if something replaced the written value, and so would replace a new one too. */
function arrives(written: JsonValue, seen: Held): boolean {
  // The API server drops zero values, and gives an empty string its default.
  if (seen === undefined) return !written
  if (written === '' || isJsonEqual(written, seen)) return true
  return typeof seen === 'string' && isSameQuantity(written, seen)
}

/** `stringData` is merged into `data`, and wins. */
function secretField({ path }: FailingField, { data, stringData }: JsonObject): FailingField {
  const [, key] = path
  const isText = key !== undefined && fieldAt(stringData, key) !== undefined
  return { path: isText || (stringData && !data) ? path.with(0, 'stringData') : path }
}

/** Finds an item's index in the manifest, or -1 if it was added later or is ambiguous. */
function writtenIndex(seen: Held, written: Held, index: number): number {
  if (!Array.isArray(seen) || !Array.isArray(written)) return -1
  const item = seen[index]
  if (seen.length === written.length && isSameItem(written[index], item)) return index
  const candidates = getIndices(written, (each) => isSameItem(each, item))
  const first = written[candidates[0] ?? -1]
  // Items that look alike are matched in order, provided that none was added.
  const twins = getIndices(seen, (each) => isSameItem(first, each))
  return twins.length === candidates.length ? (candidates[twins.indexOf(index)] ?? -1) : -1
}

function getIndices(list: JsonValue[], test: (item: JsonValue) => boolean): number[] {
  return [...list.keys()].filter((index) => test(list[index] ?? null))
}

function isSameItem(written: Held, seen: Held): boolean {
  if (!isJsonObject(written) || !isJsonObject(seen))
    return written !== undefined && isPartOf(written, seen)
  for (const key of ITEM_KEYS) {
    if (written[key] || seen[key]) return isJsonEqual(written[key] ?? null, seen[key] ?? null)
  }
  return isPartOf(written, seen)
}

/** True if `seen` is `written` with defaults added and zero values dropped. */
function isPartOf(written: JsonValue, seen: Held): boolean {
  if (Array.isArray(written)) return written.every((item, i) => isPartOf(item, fieldAt(seen, i)))
  if (isJsonObject(written)) {
    return Object.entries(written).every(
      ([key, value]) => !value || isPartOf(value, fieldAt(seen, key)),
    )
  }
  return seen !== undefined && arrives(written, seen)
}

/** The API server writes `0.5` back as `500m`. */
function isSameQuantity(written: JsonValue, seen: string): boolean {
  const text = typeof written === 'string' ? written : stringifyJson(written)
  return !(parseQuantity(text) instanceof CelError) && canonicalQuantity(text) === seen
}
