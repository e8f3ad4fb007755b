import { AdmissionError } from '../errors.ts'
import { JsonSyntaxError } from '../json/parse.ts'
import { type JsonValue, parseJson } from '../json.ts'
import { MAX_DOCUMENT_CHARS, MAX_DOCUMENT_VALUES } from '../limits/inputs.ts'
import { MIB } from '../limits/units.ts'
import { readCommonYaml } from './common.ts'
import { parseJsonNodes } from './json-text.ts'
import { createCutter, type Repeats, type TextPart } from './parts.ts'
import type { SourceNode } from './source-node.ts'
import type { TextError } from './survey.ts'
import { readUncommonYaml } from './uncommon.ts'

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

/** The library accepts these patterns, but kubectl rejects them or reads them differently. */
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
  const text = part.text.includes('\r') ? part.text.replaceAll(/\r\n?/g, '\n') : part.text
  const { repeats = 'equal' } = part
  if (part.syntax !== 'yaml') {
    const parsed = parseJsonPart(text, repeats)
    if (part.syntax === 'json' || 'value' in parsed) return parsed
  }
  // kubectl ends the last line too, which shows in a block scalar.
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
  const read = readCommonYaml(text, MAX_DOCUMENT_VALUES) ?? readUncommonYaml(text, repeats)
  if ('errors' in read) return { text, errors: read.errors }
  const { root, ...notes } = read
  return { text, value: root.value, getRoot: () => root, ...notes }
}

/** The document, if the text is a single one that the fast parser reads. */
export function parseIfCommon(text: string, maxValues: number): SourceNode | undefined {
  const isPlain = !text.includes('\r') && REFUSED.every(([pattern]) => !pattern.test(text))
  return isPlain ? readCommonYaml(text, maxValues)?.root : undefined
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
