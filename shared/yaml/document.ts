import { AdmissionError } from '../errors.ts'
import { JsonSyntaxError } from '../json/parse.ts'
import { type JsonValue, parseJson } from '../json.ts'
import { MAX_DOCUMENT_CHARS, MAX_DOCUMENT_VALUES } from '../limits/inputs.ts'
import { MAX_LISTED_ERRORS } from '../limits/review.ts'
import { MIB } from '../limits/units.ts'
import { parseJsonNodes } from './json-text.ts'
import { findLookalikes } from './lookalikes.ts'
import { createCutter, type Repeats, type TextPart, toUnixLines } from './parts.ts'
import { readYamlDocuments, type YamlDocument } from './reader.ts'
import { createNode, type SourceNode } from './source-node.ts'
import type { TextError } from './syntax.ts'

/** Lines of one document: the largest CRDs have tens of thousands. */
export const MAX_DOCUMENT_LINES = 500_000

/** Offsets count in `text`, whose lines end in line feeds. An empty document has the value null. */
export type ParsedPart =
  | {
      text: string
      value: JsonValue
      getRoot(): SourceNode
      comments: readonly number[]
      repeated?: readonly TextError[]
    }
  | { text: string; errors: readonly TextError[] }

/** kubectl rejects these patterns, or reads them otherwise than an editor shows them. */
const REFUSED: readonly [RegExp, string][] = [
  [/^---/, 'invalid document separator: only a comment may follow --- on its line'],
  [
    /[^\t\n -~\x85\xa0-\ufffd]/,
    'control characters are not allowed: save the file as UTF-8 text, or use an escape',
  ],
  [
    /[\x85\u2028\u2029]/,
    'kubectl reads this invisible character as a line break: remove it, or use an escape',
  ],
]

/** Parses one document in bounded memory. Never throws, and no error quotes a value. */
export function parsePart(part: TextPart): ParsedPart {
  const excess = findExceededLimit(part)
  if (excess !== undefined) {
    const message = `the document is too large: more than ${excess}. Only a complete List may be larger`
    return { text: '', errors: [{ message, offset: 0 }] }
  }
  const text = toUnixLines(part.text)
  const { repeats = 'equal' } = part
  if (part.syntax !== 'yaml') {
    const parsed = parseJsonPart(text, repeats)
    if (part.syntax === 'json' || 'value' in parsed) return parsed
  }
  return parseYamlPart(text.endsWith('\n') ? text : `${text}\n`, repeats)
}

function findExceededLimit(part: TextPart): string | undefined {
  const { length } = part.text
  if (length <= MAX_DOCUMENT_LINES) return undefined
  if (length > MAX_DOCUMENT_CHARS) return `${MAX_DOCUMENT_CHARS / MIB} MiB`
  const lines = createCutter(part)(length, length).line - part.line
  return lines > MAX_DOCUMENT_LINES ? `${MAX_DOCUMENT_LINES} lines` : undefined
}

function parseYamlPart(text: string, repeats: Repeats): ParsedPart {
  for (const [pattern, message] of REFUSED) {
    const offset = text.search(pattern)
    if (offset >= 0) return { text, errors: [{ message, offset }] }
  }
  const documents = readYamlDocuments(text, { maxValues: MAX_DOCUMENT_VALUES, repeats })
  const first: YamlDocument = documents.next().value
  if (first.failure) return { text, errors: [explainFailure(first.failure, text)] }
  const errors = [...first.losses, ...first.errors].slice(0, MAX_LISTED_ERRORS)
  if (errors.length > 0) return { text, errors }
  const comments = [first.comments]
  for (const later of documents) {
    const offset = later.root?.start ?? later.failure?.offset
    if (offset !== undefined) return { text, errors: [{ message: AFTER_END, offset }] }
    comments.push(later.comments)
  }
  const { root = createNode(null, 0, 0) } = first
  const repeated = first.repeated.slice(0, MAX_LISTED_ERRORS)
  return { text, value: root.value, getRoot: () => root, comments: comments.flat(), repeated }
}

const AFTER_END = 'kubectl ignores what follows "...": put --- before it'
const TEMPLATE =
  'this is a template, not YAML: render it first, for a chart by piping in the output of `helm template`'
const HELM_ACTION = /\{\{(?:- |\s*(?:\$?\.(?:Values|Release|Chart)|include|template|toYaml)\b)/

/** Names the likelier cause, if the line of a syntax error has a template or a lookalike. */
function explainFailure({ message, kind, ...place }: TextError, text: string): TextError {
  const offset = Math.min(place.offset, text.trimEnd().length)
  const start = text.lastIndexOf('\n', offset - 1) + 1
  const end = text.indexOf('\n', offset)
  if (kind === 'template' || HELM_ACTION.test(text.slice(start, end)))
    return { message: TEMPLATE, offset, kind: 'template' }
  const lookalike = findLookalikes(text.slice(0, end)).find((each) => each.offset >= start)
  return { message: lookalike?.message ?? message, offset: lookalike?.offset ?? offset }
}

/** An escape. Only half a surrogate pair is captured. */
const JSON_ESCAPE = /\\(?:ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|(ud[89a-f][\da-f]{2})|.)/gi

/** Go reads half a surrogate pair as U+FFFD. Both escapes are equally long, so offsets hold. */
function withoutLoneSurrogates(text: string): string {
  if (!/\\ud/i.test(text)) return text
  return text.replace(JSON_ESCAPE, (whole, half) => (half ? '\\ufffd' : whole))
}

function parseJsonPart(text: string, repeats: Repeats): ParsedPart {
  const fixed = withoutLoneSurrogates(text)
  try {
    const allowsDuplicates = repeats === 'none' ? false : 'equal'
    const value = parseJson(fixed, { maxValues: MAX_DOCUMENT_VALUES, allowsDuplicates })
    let root: SourceNode | undefined
    return { text, value, getRoot: () => (root ??= parseJsonNodes(fixed, value)), comments: [] }
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    if (!(thrown instanceof JsonSyntaxError))
      return { text, errors: [{ message: thrown.message, offset: 0 }] }
    const offset = Math.min(thrown.offset, text.trimEnd().length)
    return { text, errors: [{ message: `JSON is not valid: ${thrown.problem}`, offset }] }
  }
}
