import { Lexer } from 'yaml'
import { AdmissionError } from '../../errors.ts'
import { type JsonValue, parseJson } from '../../json.ts'
import { MAX_YAML_VALUES } from '../../limits/documents.ts'
import { MAX_INPUT_BYTES, MAX_INPUT_TOKENS, PUNCTUATION_TOKENS } from '../../limits/inputs.ts'
import type { Place } from '../../policy/document/places.ts'
import { readExactDocuments, type SourceDocument } from '../../policy/document/read.ts'
import type { InputFault } from '../source.ts'

export type InputDocument = SourceDocument<JsonValue>

const START: Place = { line: 1, column: 1 }

/** The documents of a YAML or JSON text. As for kubectl, `1.0` is a double in JSON and an int in YAML. */
export function readInputDocuments(
  file: string,
  written: string,
): { documents: InputDocument[]; faults: InputFault[] } {
  const text = written.replace(/^\ufeff/, '').replaceAll(/\r\n?/g, '\n')
  if (text.length > MAX_INPUT_BYTES || hasTooManyTokens(text)) {
    const message = 'too much for one file: split it, or leave out what admission does not read'
    return { documents: [], faults: [{ message, place: { file, ...START } }] }
  }
  const json = jsonDocuments(text)
  if (json !== undefined) return { documents: json, faults: [] }
  const { documents, faults } = readExactDocuments(text, MAX_YAML_VALUES)
  return {
    documents,
    faults: faults.map(({ message, place }) => ({
      message,
      place: { file, ...(place.line > 0 ? place : START) },
    })),
  }
}

function hasTooManyTokens(text: string): boolean {
  // A character counts for a few tokens at most, so short texts need no counting.
  if (PUNCTUATION_TOKENS * text.length < MAX_INPUT_TOKENS) return false
  let tokens = 0
  for (const token of new Lexer().lex(text)) {
    tokens += /^[,[\]{}]$/.test(token) ? PUNCTUATION_TOKENS : 1
    if (tokens > MAX_INPUT_TOKENS) return true
  }
  return false
}

/** One JSON object, or several in a row as `jq` prints them. Undefined for anything else. */
function jsonDocuments(text: string): InputDocument[] | undefined {
  if (!/^\s*\{/.test(text)) return undefined
  let linesBefore = 0
  try {
    return text.split(/(?<=\}\n)(?=\n*\{)/).map((part) => {
      const document = jsonDocument(part, linesBefore)
      linesBefore += part.split('\n').length - 1
      return document
    })
  } catch (thrown) {
    // It may be a YAML mapping in braces. If not, the YAML parser says what is wrong.
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

/** Places come from the much slower YAML parser, which runs when the first one is needed. */
function jsonDocument(text: string, linesBefore: number): InputDocument {
  let parsed: InputDocument[] | undefined
  const placed = (find: (document: InputDocument) => Place): Place => {
    parsed ??= readExactDocuments(text, MAX_YAML_VALUES).documents
    const { line, column } = parsed[0] === undefined ? START : find(parsed[0])
    return { line: line && line + linesBefore, column }
  }
  return {
    value: parseJson(text, { maxValues: MAX_YAML_VALUES }),
    place: (path, at) => placed((document) => document.place(path, at)),
    placeInText: (path, offset) => placed((document) => document.placeInText(path, offset)),
  }
}
