import type { Document } from 'yaml'
import { utf8 } from '../../bytes.ts'
import { isRecord, JsonDouble, type JsonValue } from '../../json.ts'
import { MAX_POLICY_BYTES } from '../../limits/inputs.ts'
import { MAX_LISTED_ERRORS } from '../../limits/review.ts'
import { parseIfCommon } from '../../yaml/document.ts'
import { findLookalikes, lookalikeErrors, replaceLookalikes } from '../../yaml/lookalikes.ts'
import { withLineFeeds } from '../../yaml/parts.ts'
import { getProblems, parseNodes, readNodes } from '../../yaml/reader.ts'
import type { SourceNode } from '../../yaml/source-node.ts'
import { TAB_INDENTATION } from '../../yaml/survey.ts'
import { indentingTabs } from '../../yaml/tabs.ts'
import { NO_PLACE, type Place, Source } from './places.ts'
import { type Diagnostics, type DocumentError, own, type Path } from './shape.ts'

/** Values in one policy document, aliases expanded: a large real policy has a few hundred. */
const MAX_POLICY_VALUES = 100_000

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
    return refusedFile(`the file is larger than ${MAX_POLICY_BYTES} bytes`)
  }
  const { documents, errors } = readExactDocuments(normalize(text), MAX_POLICY_VALUES)
  return {
    documents: documents.map((each) => ({ ...each, value: toPlainValue(each.value) })),
    errors,
  }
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

/** Like `readDocuments`, but keeps bigints and JsonDoubles. The caller bounds the text's size. */
function readExactDocuments(text: string, maxValues: number): FileContents<JsonValue> {
  const root = parseIfCommon(text, maxValues)
  if (root?.value) return { documents: [sourceDocument(new Source(text), root)], errors: [] }
  let parsed: readonly Document.Parsed[]
  try {
    parsed = parseNodes(text)
  } catch (error) {
    // Nesting that exhausts the parser's stack lands here.
    return refusedFile(
      `the file cannot be parsed: ${error instanceof Error ? error.name : 'error'}`,
    )
  }
  const source = new Source(text)
  const contents: FileContents<JsonValue> = { documents: [], errors: [] }
  for (const document of parsed) readDocument(document, source, maxValues, contents)
  return contents
}

function refusedFile(message: string): FileContents<never> {
  return { documents: [], errors: [{ message, place: NO_PLACE }] }
}

function readDocument(
  document: Document.Parsed,
  source: Source,
  maxValues: number,
  into: FileContents<JsonValue>,
): void {
  const problems = getProblems(document, source.text)
  const tabs = indentingTabs(source.text, problems)
  const syntax =
    tabs.length > 0
      ? tabs.map((offset) => ({ message: TAB_INDENTATION, offset }))
      : problems.map(({ message, pos }) => ({ message, offset: pos[0] }))
  for (const { message, offset } of syntax.slice(0, MAX_LISTED_ERRORS)) {
    into.errors.push({ message, place: source.place(offset) })
  }
  if (problems.length > 0 || document.contents === null) return
  const { value, root, errors } = readNodes(document, maxValues)
  for (const { message, node } of errors) {
    into.errors.push({ message, place: source.place(node.range?.[0] ?? 0) })
  }
  if (errors.length > 0 || value === null) return
  into.documents.push(sourceDocument(source, root))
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
