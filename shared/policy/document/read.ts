import { utf8 } from '../../bytes.ts'
import { isRecord, JsonDouble, type JsonValue } from '../../json.ts'
import { MAX_POLICY_BYTES } from '../../limits/inputs.ts'
import { MAX_LISTED_ERRORS } from '../../limits/review.ts'
import { findLookalikes, lookalikeErrors, replaceLookalikes } from '../../yaml/lookalikes.ts'
import { toUnixLines, withLineFeeds } from '../../yaml/parts.ts'
import { readYamlDocuments } from '../../yaml/reader.ts'
import type { SourceNode } from '../../yaml/source-node.ts'
import { splitDocuments } from '../../yaml/split.ts'
import type { ReadOptions } from '../../yaml/values.ts'
import { NO_PLACE, type Place, Source } from './places.ts'
import { type Diagnostics, type DocumentError, own, type Path } from './shape.ts'

/** Values in one policy document, aliases expanded: a large real policy has a few hundred. */
const MAX_POLICY_VALUES = 100_000

const OPTIONS: ReadOptions = { maxValues: MAX_POLICY_VALUES, repeats: 'none', isLenient: true }

/** One YAML or JSON document as plain data, with source positions. */
export interface SourceDocument<Value = unknown> {
  value: Value
  /** The position of the value at a path, or of its parent if the value is missing. */
  place(path: Path, at?: 'key'): Place
  /** The position of a character in a string, however that is quoted or folded. */
  placeInText(path: Path, offset: number): Place
}

/** An error of a file that belongs to no value. */
export interface FileError {
  message: string
  place: Place
}

/** A parsed file. Documents with syntax errors are omitted. */
export interface FileContents<Value = unknown> {
  documents: SourceDocument<Value>[]
  errors: FileError[]
}

/** The documents of a YAML or JSON file, read as kubectl reads them. Never throws: what cannot be read is an error with its place. */
export function readDocuments(text: string): FileContents {
  if (text.length > MAX_POLICY_BYTES || utf8(text).length > MAX_POLICY_BYTES) {
    const message = `the file is larger than ${MAX_POLICY_BYTES} bytes`
    return { documents: [], errors: [{ message, place: NO_PLACE }] }
  }
  const contents: FileContents = { documents: [], errors: [] }
  for (const part of splitDocuments(text)) {
    const source = new Source(toUnixLines(part.text), part)
    for (const { root, errors, losses } of readYamlDocuments(source.text, OPTIONS)) {
      const problems = [...losses, ...errors]
      for (const { message, offset } of problems.slice(0, MAX_LISTED_ERRORS))
        contents.errors.push({ message, place: source.place(offset) })
      if (problems.length > 0 || root === undefined || root.value === null) continue
      contents.documents.push({ ...sourceDocument(source, root), value: toPlainValue(root.value) })
    }
  }
  return contents
}

/** An error for each line with a no-break space or its kin, and the text as it was meant. */
export function readLookalikes(written: string): { errors: FileError[]; meant: string } {
  const text = normalize(written)
  const found = text.length > MAX_POLICY_BYTES ? [] : findLookalikes(text)
  const source = new Source(text)
  const errors = lookalikeErrors(text, found).map(({ message, offset }) => ({
    message,
    place: source.place(offset),
  }))
  return { errors, meant: replaceLookalikes(text, found) }
}

/** kubectl parses each document by itself, so each may start with a byte order mark. */
function normalize(text: string): string {
  return withLineFeeds(text).replaceAll(/(?<=(?:^|\n)---\r?\n)\ufeff/g, '')
}

export function sourceDocument(source: Source, root: SourceNode): SourceDocument<JsonValue> {
  return {
    value: root.value,
    place: (path, at) => source.placeOf(root, path, at),
    placeInText: (path, offset) => source.placeInText(root, path, offset),
  }
}

/**
 * Converts bigints and JsonDoubles to numbers. No policy field needs more than 53 bits or
 * distinguishes a double from an int.
 */
export function toPlainValue(value: JsonValue): unknown {
  if (typeof value === 'bigint') return Number(value)
  if (value instanceof JsonDouble) return value.value
  if (Array.isArray(value)) return value.map(toPlainValue)
  if (typeof value !== 'object' || value === null) return value
  const map: Record<string, unknown> = Object.create(null)
  for (const [key, item] of Object.entries(value)) map[key] = toPlainValue(item)
  return map
}

/** One object of a file: a document of its own, or an item of a `List`. */
export interface SourceObject {
  value: Record<string, unknown>
  document: SourceDocument
  /** Path of the object in its document: empty, or `items[2]`. */
  path: Path
}

const LIST_KINDS: ReadonlySet<unknown> = new Set([
  'List',
  'ImageValidatingPolicyList',
  'NamespacedImageValidatingPolicyList',
  'ValidatingPolicyList',
  'NamespacedValidatingPolicyList',
  'PolicyExceptionList',
])

/**
 * The objects of a document, with Lists expanded recursively. Non-objects are added to `errors`.
 */
export function listObjects(document: SourceDocument, errors: Diagnostics): SourceObject[] {
  if (isRecord(document.value)) return expanded(document.value, document, [], errors)
  errors.add([], 'a document must be an object with apiVersion and kind')
  return []
}

function expanded(
  value: Record<string, unknown>,
  document: SourceDocument,
  path: Path,
  errors: Diagnostics,
): SourceObject[] {
  if (!LIST_KINDS.has(own(value, 'kind'))) return [{ value, document, path }]
  const items = own(value, 'items')
  if (!Array.isArray(items)) {
    errors.add([...path, 'items'], 'Required value: a List has items')
    return []
  }
  return items.flatMap((item, index): SourceObject[] => {
    const at = [...path, 'items', index]
    if (isRecord(item)) return expanded(item, document, at, errors)
    errors.add(at, 'an item must be an object with apiVersion and kind')
    return []
  })
}

/** An error's place in its document. */
export function placeOf(document: SourceDocument, error: DocumentError): Place {
  return error.offset === undefined
    ? document.place(error.path, error.at)
    : document.placeInText(error.path, error.offset)
}
