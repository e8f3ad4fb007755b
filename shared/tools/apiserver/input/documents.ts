import { isJsonObject, type JsonValue } from '../../../json.ts'
import { MAX_INPUT_BYTES } from '../../../limits/inputs.ts'
import { MAX_ERRORS } from '../../../limits/review.ts'
import { Source } from '../../../policy/document/places.ts'
import { type SourceDocument, sourceDocument } from '../../../policy/document/read.ts'
import { parsePart } from '../../../yaml/document.ts'
import type { TextPart } from '../../../yaml/parts.ts'
import type { SourceNode } from '../../../yaml/source-node.ts'
import { splitDocuments } from '../../../yaml/split.ts'
import type { TextError } from '../../../yaml/syntax.ts'
import type { InputError, ReadError } from '../source.ts'

/** The most values in one input file. With its location, each takes up to 300 bytes. */
const MAX_INPUT_VALUES = 1_000_000

/** A document or an item of a List, and where it stands in its file. */
export interface WrittenValue {
  value: JsonValue
  source: Source
  getRoot(): SourceNode
  /** Offsets in `source`, in order. */
  comments: readonly number[]
  /** The keys that occur twice in Helm's output. */
  repeated?: readonly TextError[] | undefined
}

/** The documents of a YAML or JSON text. As for kubectl, `1.0` is a double in JSON and an int in YAML. */
export function readInputDocuments(
  file: string,
  text: string,
): { documents: SourceDocument<JsonValue>[]; errors: InputError[] } {
  const { values, errors } = keepAll(file, text, eachDocument(file, text))
  return { documents: values.map((each) => sourceDocument(each.source, each.getRoot())), errors }
}

function* eachDocument(file: string, text: string): Generator<WrittenValue | InputError> {
  for (const part of splitDocuments(text)) {
    const read = readPart(file, part)
    if (Array.isArray(read)) yield* read
    else if (read.value !== null) yield read
  }
}

export function readPart(file: string, part: TextPart): WrittenValue | ReadError[] {
  const parsed = parsePart(part)
  const source = new Source(parsed.text, part)
  if ('value' in parsed) {
    const { value, getRoot, comments, repeated } = parsed
    return { value, source, getRoot, comments, repeated }
  }
  return parsed.errors.map(({ message, offset, kind }) => ({
    message,
    kind,
    place: { file, ...source.place(offset) },
  }))
}

/**
 * Collects everything read from a text, or returns one error if it is too large to hold in memory.
 */
export function keepAll<Value extends WrittenValue>(
  file: string,
  text: string,
  read: Iterable<Value | ReadError>,
): { values: Value[]; errors: InputError[] } {
  const message =
    'there is too much for one file: split it, or leave out what admission does not read'
  const refused = { values: [], errors: [{ message, place: { file, line: 1, column: 1 } }] }
  if (text.length > MAX_INPUT_BYTES) return refused
  const values: Value[] = []
  const errors: InputError[] = []
  let count = 0
  for (const each of read) {
    if ('value' in each) {
      values.push(each)
      count += countValues(each.value)
      if (count > MAX_INPUT_VALUES) return refused
    } else if (errors.push({ message: each.message, place: each.place }) === MAX_ERRORS) break
  }
  return { values, errors }
}

function countValues(value: JsonValue): number {
  if (!Array.isArray(value) && !isJsonObject(value)) return 1
  return Object.values(value).reduce((sum: number, each) => sum + countValues(each), 1)
}
