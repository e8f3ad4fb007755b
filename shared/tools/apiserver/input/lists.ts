import { fieldAt, stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { cutList, startOfItem } from '../../../yaml/items.ts'
import type { TextPart } from '../../../yaml/parts.ts'
import { getChild, type SourceNode } from '../../../yaml/source-node.ts'
import type { InputError } from '../source.ts'
import { readPart, type WrittenValue } from './documents.ts'

/** A List, taken apart. */
export interface OpenList {
  /** Its other fields, and the comments that belong to no item. */
  envelope: readonly WrittenValue[]
  items: Iterable<WrittenItem | InputError>
}

interface WrittenItem extends WrittenValue {
  /** Its position in the List, which also counts the items that could not be read. */
  index: number
}

/** A custom kind may end in `List` too, so the items decide. */
export function isList(value: JsonValue): value is JsonObject {
  const items = fieldAt(value, 'items')
  return stringAt(value, 'kind').endsWith('List') && (Array.isArray(items) || items === null)
}

/**
 * Opens a List without parsing it, so that it can have any size. Items whose text is not wanted may
 * be left out. Undefined for other documents, and for a List that must be parsed as a whole.
 */
export function openUnparsedList(
  file: string,
  document: TextPart,
  isRelevant: (text: string) => boolean,
): OpenList | undefined {
  const cut = cutList(document)
  if (cut === undefined) return undefined
  // The items are cut out, so a second `items` could not be compared with them.
  const envelope = cut.envelope.flatMap<WrittenValue | InputError>((part) =>
    readPart(file, { ...part, repeats: 'none' }),
  )
  if (!envelope.every((each) => 'value' in each)) return undefined
  const list = joined(envelope)
  if (!isList(list)) return undefined
  const parts = cut.items
  const areAllRelevant = isRelevant(stringAt(list, 'kind'))
  function* items(): Generator<WrittenItem | InputError> {
    let index = -1
    for (const part of parts) {
      index++
      if (!areAllRelevant && !isRelevant(part.text)) continue
      const read = readPart(file, part)
      if (Array.isArray(read)) yield* read
      else if (Array.isArray(read.value)) yield* getItems(read, read.getRoot(), list, index)
      else yield { ...read, value: typed(read.value, list), index }
    }
  }
  return { envelope, items: items() }
}

/** Null unless the parts make up one map. */
function joined(parts: readonly WrittenValue[]): JsonValue {
  const maps = parts.map(({ value }) => value ?? {})
  if (!maps.every(isJsonObject)) return null
  const fields = maps.flatMap((map) => Object.entries(map))
  return new Map(fields).size === fields.length ? Object.fromEntries(fields) : null
}

/** Opens a value for which `isList` holds. */
export function openParsedList(list: WrittenValue): OpenList {
  const root = list.getRoot()
  const items = getChild(root, 'items') ?? root
  const start = list.source.text.indexOf('\n', items.keyEnd)
  const fields = [...(root.children?.values() ?? [])]
  const end = fields.find(({ keyStart }) => keyStart > items.keyStart)?.keyStart
  const isInside = (at: number) => at > Math.min(start, items.start) && at < (end ?? at + 1)
  return {
    envelope: [{ ...list, comments: list.comments.filter((at) => !isInside(at)) }],
    items: getItems({ ...list, comments: list.comments.filter(isInside) }, items, list.value),
  }
}

/** Each item takes the comments up to where the next one begins. */
function* getItems(
  { source, comments, repeated }: WrittenValue,
  { children, start }: SourceNode,
  list: JsonValue,
  firstIndex = 0,
): Generator<WrittenItem> {
  const { text } = source
  const items = Array.isArray(children) ? children : []
  let taken = 0
  for (const [index, item] of items.entries()) {
    const next = items[index + 1]
    const end = next ? startOfItem(text, next.start, item.start, text[start] === '-') : text.length
    const first = taken
    while ((comments[taken] ?? end) < end) taken++
    const value = typed(item.value, list)
    yield {
      value,
      source,
      getRoot: () => item,
      comments: comments.slice(first, taken),
      repeated: index === 0 ? repeated : undefined,
      index: firstIndex + index,
    }
  }
}

/** The API server leaves the type out of the items of a PodList. */
function typed(item: JsonValue, list: JsonValue): JsonValue {
  if (!isJsonObject(item) || stringAt(item, 'kind') || stringAt(item, 'apiVersion')) return item
  const kind = stringAt(list, 'kind').slice(0, -'List'.length)
  const type = { apiVersion: stringAt(list, 'apiVersion'), kind }
  return kind === '' ? item : { ...type, ...item, ...type }
}
