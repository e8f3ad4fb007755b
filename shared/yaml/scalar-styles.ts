import { endOfString } from '../json/parse.ts'
import { type Cursor, isBlank, TAB_INDENTATION } from './cursor.ts'
import { endOfMatch } from './parts.ts'
import { createScalar, fail, type Scalar } from './syntax.ts'

// The patterns here search for the end of a scalar, since one that matched millions of words would
// exhaust the stack.

const PLAIN_START = /[^ \t\n\-?:,[\]{}#&*!|>'"%@`]|[-?:][^ \t\n]/y
const PLAIN_END = /\n|:(?=[ \t\n])|[ \t](?=#)/g
const PLAIN_END_IN_BRACKETS = /[\n,[\]{}]|:(?=[ \t\n])|[ \t](?=#)/g
const QUOTE_IN_BRACKETS =
  'between brackets, a value with a question mark or a leading colon must be quoted'

/** Reads the first line of a scalar without quotes. */
export function readPlain(cursor: Cursor): Scalar {
  const { text, at: start } = cursor
  PLAIN_START.lastIndex = start
  if (!PLAIN_START.test(text)) fail(start, 'a value that starts with this character must be quoted')
  if (cursor.brackets > 0 && text[start] === ':') cursor.tolerate(start, QUOTE_IN_BRACKETS)
  return createScalar(readPlainLine(cursor), start, cursor.at)
}

function readPlainLine(cursor: Cursor): string {
  const { text, at: start } = cursor
  const pattern = cursor.brackets > 0 ? PLAIN_END_IN_BRACKETS : PLAIN_END
  pattern.lastIndex = start
  pattern.test(text)
  cursor.at = pattern.lastIndex - 1
  while (cursor.at > start && isBlank(text.charCodeAt(cursor.at - 1))) cursor.at--
  const line = text.slice(start, cursor.at)
  if (cursor.brackets > 0 && line.includes('?'))
    cursor.tolerate(start + line.indexOf('?'), QUOTE_IN_BRACKETS)
  return line
}

/**
 * Adds the further lines of a plain scalar in a collection at column `indent`, and moves to the
 * next token. Returns true if that is on another line than the scalar's end.
 */
export function continuePlain(cursor: Cursor, scalar: Scalar, indent: number): boolean {
  const { text, comments } = cursor
  const before = comments.length
  while (cursor.skip(indent + 1)) {
    const isInside = cursor.column > (cursor.brackets > 0 ? -1 : indent)
    if (!isInside || comments.length > before) return true
    const gap = text.slice(scalar.end, cursor.at)
    const line = readPlainLine(cursor)
    if (line === '') return true
    scalar.text += fold(gap) + line
    scalar.end = cursor.at
  }
  return false
}

/** One line break is a space, and each further one is kept. */
function fold(gap: string): string {
  const breaks = gap.replaceAll(/[ \t]+/g, '')
  return breaks === '' ? gap : breaks.slice(1) || ' '
}

export const UNCLOSED_QUOTE = 'this quote is not closed'

const IN_SINGLE_QUOTES = /''|[ \t\n]{2,}|\n/g
const IN_DOUBLE_QUOTES =
  /\\(?:x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|\n[ \t\n]*|.)|[ \t\n]{2,}|\n/gs
const NEEDS_DECODING = /[\n\\]|''/

/** Reads a scalar in quotes. Unlike the specification, kubectl does not mind how its lines are indented. */
export function readQuoted(cursor: Cursor): Scalar {
  const { text, at: start } = cursor
  const isSingle = text[start] === "'"
  const end = isSingle ? findSingleQuote(text, start) : endOfString(text, start)
  if (end < 0 || end === text.length) fail(start, UNCLOSED_QUOTE)
  cursor.at = end + 1
  const body = text.slice(start + 1, end)
  if (!NEEDS_DECODING.test(body)) return createScalar(body, start, cursor.at, false)
  if (body.includes('\n')) cursor.lineStart = start + body.lastIndexOf('\n') + 2
  const decoded = body.replace(isSingle ? IN_SINGLE_QUOTES : IN_DOUBLE_QUOTES, (written, at) => {
    if (written === "''") return "'"
    return written[0] === '\\' ? decodeEscape(cursor, written, start + 1 + at) : fold(written)
  })
  return createScalar(decoded, start, cursor.at, false)
}

function findSingleQuote(text: string, start: number): number {
  let at = text.indexOf("'", start + 1)
  while (at >= 0 && text[at + 1] === "'") at = text.indexOf("'", at + 2)
  return at
}

/** The characters that may follow a backslash, and in the same order what they stand for. */
const ESCAPES = '0abt\tnvfre "\'\\N_LP/'
const ESCAPED = '\0\x07\b\t\t\n\v\f\r\x1b "\'\\\x85\xa0\u2028\u2029/'
const JSON_ONLY =
  'kubectl cannot read escaped slashes or surrogates in YAML: write the character itself'
const BAD_ESCAPE = 'invalid escape sequence: double the backslash, or use single quotes'

function decodeEscape(cursor: Cursor, written: string, offset: number): string {
  const letter = written.charAt(1)
  if (letter === '\n') return written.slice(2).replaceAll(/[ \t]+/g, '')
  if (letter === '/') cursor.tolerate(offset, JSON_ONLY)
  if (written.length === 2) return ESCAPED[ESCAPES.indexOf(letter)] ?? fail(offset, BAD_ESCAPE)
  const code = Number.parseInt(written.slice(2), 16)
  if (code >= 0xd800 && code <= 0xdfff) cursor.tolerate(offset, JSON_ONLY)
  return code <= 0x10ffff ? String.fromCodePoint(code) : fail(offset, BAD_ESCAPE)
}

const BLOCK_HEADER = /[|>](?:[-+][1-9]?|[1-9][-+]?)?/y
const SPACES = / */y

/** Reads a `|` or `>` scalar in a collection at column `indent`, and moves to the next token. */
export function readBlock(cursor: Cursor, indent: number): Scalar {
  const { text, at: start } = cursor
  cursor.at = endOfMatch(text, BLOCK_HEADER, start) ?? start
  const header = text.slice(start, cursor.at)
  if (cursor.skipBlanks() === '#') cursor.at = cursor.skipComment(cursor.at)
  if (text[cursor.at] !== '\n') {
    const message =
      'only a comment may follow the header of a block: a value that starts with | or > must be quoted'
    fail(cursor.at, message)
  }
  const step = Number(header.replaceAll(/\D/g, ''))
  const column = step > 0 ? Math.max(indent, 0) + step : findColumn(cursor, indent)
  let [value, breaks, end, wasFoldable] = ['', '', cursor.at + 1, false]
  // The cursor stays on a line feed, so that `skip` starts on the next line.
  for (let line = end; line < text.length; line = cursor.at + 1) {
    const from = Math.min(endOfMatch(text, SPACES, line) ?? line, line + column)
    if (from < line + column && text[from] !== '\n') break
    cursor.at = text.indexOf('\n', from)
    if (cursor.at === from) {
      breaks += '\n'
      continue
    }
    const isFoldable = header[0] === '>' && !isBlank(text.charCodeAt(from))
    value += (isFoldable && wasFoldable ? fold(breaks) : breaks) + text.slice(from, cursor.at)
    breaks = '\n'
    end = cursor.at + 1
    wasFoldable = isFoldable
  }
  if (header.includes('+')) [value, end] = [value + breaks, cursor.at + 1]
  else if (value !== '' && !header.includes('-')) value += '\n'
  cursor.skip()
  return createScalar(value, start, end, false)
}

/** The first line with text sets the column of a block, unless an empty line before it is longer. */
function findColumn(cursor: Cursor, indent: number): number {
  const { text } = cursor
  let [column, at] = [Math.max(indent + 1, 1), cursor.at]
  while (text[at] === '\n') {
    const line = at + 1
    at = endOfMatch(text, SPACES, line) ?? line
    column = Math.max(column, at - line)
  }
  if (text[at] === '\t') cursor.tolerate(at, TAB_INDENTATION)
  return column
}
