import { stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject } from '../../../json.ts'
import { MAX_ERRORS } from '../../../limits/review.ts'
import type { Path } from '../../../policy/document/shape.ts'
import { splitDocuments } from '../../../yaml/split.ts'
import type { ReadError } from '../source.ts'
import { readPart, type WrittenValue } from './documents.ts'
import { isList, type OpenList, openParsedList, openUnparsedList } from './lists.ts'

export interface WrittenObject extends WrittenValue {
  value: JsonObject
  /** Other values whose comments apply to it: its List, or the text above the first `---`. */
  around: readonly WrittenValue[]
}

/** A document or an item of a List, which need not be a Kubernetes object. */
export interface ListedValue extends WrittenValue {
  around: readonly WrittenValue[]
  /** Its path in its document: empty, or `items[2]`. */
  path: Path
}

/** People write `# Source:` too, so the path has to be that of a chart. */
export const HELM_SOURCE = /# Source: ((?:[^\s/]+\/)?(?:templates|charts|crds)\/.*\S)/
const HELM_OUTPUT = new RegExp(`^${HELM_SOURCE.source}`, 'm')

type Reading<Value extends WrittenValue = ListedValue> = Generator<Value | ReadError>

/** The objects and errors of a YAML or JSON text, one at a time, with Lists expanded. Never throws. */
export function eachObject(file: string, text: string): Reading<WrittenObject> {
  return limitErrors(readObjects(file, text, () => true))
}

/** Like `eachObject`, but also yields documents without a kind, such as a chart's values. */
export function eachValue(file: string, text: string): Reading {
  return limitErrors(readFile(file, text, () => true))
}

function* limitErrors<Value extends WrittenValue>(read: Reading<Value>): Reading<Value> {
  let errors = 0
  let isTemplate = false
  for (const each of read) {
    if ('message' in each) {
      if (++errors === MAX_ERRORS) {
        yield { message: 'too many errors: the rest of the file is not read', place: each.place }
        return
      }
      // Other errors in a template may disappear once it is rendered.
      if (isTemplate) continue
      isTemplate = each.kind === 'template'
    }
    yield each
  }
}

/** Like `eachObject`, without the errors. It parses only what could be of these kinds. */
export function* eachObjectOfKinds(
  file: string,
  text: string,
  kinds: ReadonlySet<string>,
): Generator<WrittenObject> {
  const spelling = getSpelling(kinds)
  if (!spelling.test(text)) return
  let errors = 0
  for (const each of readObjects(file, text, (part) => spelling.test(part))) {
    if ('message' in each) {
      if (++errors === MAX_ERRORS) return
    } else if (kinds.has(stringAt(each.value, 'kind'))) yield each
  }
}

/** A kind appears literally in the text, unless an escape or a tag like `!!binary` encodes it. */
function getSpelling(kinds: ReadonlySet<string>): RegExp {
  const words = [...kinds].map((kind) => (/^[\w-]+$/.test(kind) ? `${kind}(?:List)*(?!\\w)` : ''))
  return new RegExp([...words, /\\(?:[xU\r\n]|u00)|![!<]/.source].join('|'))
}

function* readObjects(
  file: string,
  text: string,
  isRelevant: (text: string) => boolean,
): Reading<WrittenObject> {
  for (const each of readFile(file, text, isRelevant)) {
    yield 'message' in each ? each : asObject(file, each)
  }
}

function* readFile(file: string, text: string, isRelevant: (text: string) => boolean): Reading {
  let heading: WrittenValue[] = []
  // Helm installs the last value of a key, and the user of a chart often cannot edit it.
  const repeats = HELM_OUTPUT.test(text) ? 'any' : 'equal'
  for (const part of splitDocuments(text, repeats)) {
    const around = heading
    heading = []
    const mayBeHeading = part.line === 1 && part.column === 1 && !/^ *[^\s#]/m.test(part.text)
    if (!mayBeHeading && !isRelevant(part.text)) continue
    const read = openUnparsedList(file, part, isRelevant) ?? readPart(file, part)
    if (Array.isArray(read)) yield* read
    else if ('items' in read) yield* readList(file, read, around)
    else if (isList(read.value)) yield* readList(file, openParsedList(read), around)
    else if (read.value !== null) yield { ...read, around, path: [] }
    else if (mayBeHeading) heading = [read]
  }
}

function* readList(
  file: string,
  list: OpenList,
  outer: readonly WrittenValue[],
  listPath: Path = [],
): Reading {
  const around = [...outer, ...list.envelope]
  for (const item of list.items) {
    if ('message' in item) {
      yield item
      continue
    }
    const path = [...listPath, 'items', item.index]
    if (isList(item.value)) yield* readList(file, openParsedList(item), around, path)
    else yield { ...item, around, path }
  }
}

function asObject(
  file: string,
  { value, source, getRoot, comments, repeated, around }: ListedValue,
): WrittenObject | ReadError {
  const missing = ['apiVersion', 'kind'].filter((field) => stringAt(value, field) === '')
  if (!isJsonObject(value) || missing.length > 0) {
    const message = `not a Kubernetes object: ${missing.join(' and ')} not set`
    return { message, kind: 'not-an-object', place: { file, ...source.placeOf(getRoot(), []) } }
  }
  if (!Object.hasOwn(value, 'items')) return { value, source, getRoot, comments, repeated, around }
  return {
    message: 'kubectl takes any object with "items" for a List, and would not send this one',
    place: { file, ...source.placeOf(getRoot(), ['items'], 'key') },
  }
}
