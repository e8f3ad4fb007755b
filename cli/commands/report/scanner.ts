import { tryParseJson } from '#shared/json/try-parse.ts'
import { REPORT_MAX_NESTING, REPORT_MAX_RECORD_CHARS } from '#shared/limits/events.ts'
import { OpenValues } from './open-values.ts'
import { NO_TEXT } from './text-stream.ts'

/** Where a JSON value ends: at its last bracket, at an invalid character, or past the text. */
interface Extent {
  kind: 'closed' | 'broken' | 'open'
  end: number
}

const [QUOTE, BACKSLASH, SPACE] = [0x22, 0x5c, 0x20]
const BETWEEN_STRINGS = /[\w\s.+:,-]/

/** Why a part of a log could not be read. */
export type LogError = 'cut' | 'encoding' | 'dev'

/** Receives what a scanner finds. Lines are numbered from 1. */
export interface ScannerSink {
  /** A JSON object, or a string that holds JSON or a compressed batch. See `OpenValues` for parts. */
  value(value: unknown, line: number, isPart?: boolean): void
  addError(error: LogError, line: number): void
}

const STARTS = new RegExp(
  [
    // JSON in a cell of CSV, JSON in a string, and JSON.
    String.raw`(?<cell>\{""\w)|(?<quoted>\{(?:\\[nt]| )*\\+")|(?<object>\{(?:\s*(?:"|(?![^]))|\n\S)|^\{\}$)`,
    // A list of records, whose end has to come too.
    String.raw`(?<list>^\[(?=\s*\{\s*"|\n\s*"))`,
    // The first bytes of gzip in base64.
    '(?<packed>H4sI[A-Za-z0-9+/]{12})',
    // Every review record has this field near its end, so a match here means a truncated record.
    String.raw`(?<tail>"deployment\\*"+:)`,
    String.raw`(?<dev>\d\d:\d\d:\d\d (?:mutate|validate|image-review) +\S*(?:allow|deny))`,
    // In the AWS CLI's text, a page has events, and may end with the mark for further pages.
    String.raw`(?<page>EVENTS\t)|(?<more>NEXTTOKEN\t)`,
    `(?<binary>${NO_TEXT})`,
  ].join('|'),
  'gm',
)
const NEXT_TOKEN = /[^\s,:]/g
const END_OF_WORD = /[^\w.+-]/g
/** This many characters are kept for the next piece. It is longer than any of these patterns. */
const OVERLAP = 64
const END_OF_CELL = /(?<!")(?:"")*"(?!")|\n/g
const END_OF_BASE64 = /[^A-Za-z0-9+/=]/g
const OWN_RECORD = /^\{\s*"(?:level|event)"/

/**
 * Finds the JSON in a log as it streams by: one object a line or many, indented or not, between any
 * other text. A broken object is searched for the objects and strings inside it, so one cut line
 * loses nothing else. One that is too large to hold is read member by member.
 */
export class LogScanner {
  readonly #sink: ScannerSink
  #text = ''
  #isLast = false
  /** The length that `#text` must reach before an unfinished value is tried again. */
  #wanted = 0
  /** The line that is being read, and its end in `#text`; -1 if that has not come yet. */
  #line = 1
  #lineEnd = -1
  #triedLine = 0
  readonly #open = new OpenValues((value, isPart) => this.#sink.value(value, this.#line, isPart))
  /** Up to this offset, `#text` belongs to an error that was already reported. */
  #reportedUpTo = -1
  /** Up to this offset, `#text` is a broken record of ours, whose strings are untrusted. */
  #ownUpTo = -1

  constructor(sink: ScannerSink) {
    this.#sink = sink
  }

  push(piece: string): void {
    this.#text += piece
    if (this.#text.length >= this.#wanted) this.#scan()
  }

  end(piece = ''): void {
    this.#text += piece
    this.#isLast = true
    this.#scan()
    if (this.#open.isOpen) this.#giveUp('cut', 0)
  }

  #scan(): void {
    const text = this.#text
    const limit = this.#isLast ? text.length : text.length - OVERLAP
    this.#lineEnd = text.indexOf('\n')
    let at = 0
    while (at < limit) {
      const { isOpen } = this.#open
      const pattern = isOpen ? NEXT_TOKEN : STARTS
      pattern.lastIndex = at
      const found = pattern.exec(text)
      at = Math.min(found?.index ?? limit, limit)
      if (found === null || at === limit) break
      this.#moveTo(at)
      const next = isOpen ? this.#member(at) : this.#read(found)
      if (next === undefined) break
      at = next
    }
    this.#moveTo(at)
    this.#text = text.slice(at)
    this.#wanted = 2 * this.#text.length
    this.#reportedUpTo -= at
    this.#ownUpTo -= at
  }

  #moveTo(position: number): void {
    while (this.#lineEnd >= 0 && this.#lineEnd < position) {
      this.#line++
      this.#lineEnd = this.#text.indexOf('\n', this.#lineEnd + 1)
    }
  }

  /** Reads what starts here. Returns where to go on, or undefined to wait for more text. */
  #read({ groups = {}, index: at, 0: start }: RegExpExecArray): number | undefined {
    const text = this.#text
    if (groups.object) return this.#object(at)
    if (groups.quoted) return this.#string(at, findStringEnd(text, at), unescapeText)
    if (groups.cell) return this.#string(at, search(END_OF_CELL, text, at), undouble)
    if (groups.packed) return this.#string(at, search(END_OF_BASE64, text, at), String)
    if (groups.list) this.#open.enter(start)
    else if (groups.page) this.#sink.value({ events: [] }, this.#line)
    else if (groups.more) this.#sink.value({ events: [], nextToken: start }, this.#line)
    else if (groups.dev) this.#addError('dev', at)
    else this.#addError(groups.binary ? 'encoding' : 'cut', at)
    return at + start.length
  }

  #object(at: number): number | undefined {
    const text = this.#text
    const line = this.#wholeLine(at)
    if (line !== undefined) {
      this.#sink.value(line, this.#line)
      return this.#lineEnd
    }
    const { kind, end } = findExtent(text, at)
    if (kind === 'open' && !this.#isLast) {
      if (this.#mayWait(at)) return undefined
      this.#open.enter('{')
      return at + 1
    }
    const value = kind === 'closed' ? tryParseJson(text.slice(at, end)) : undefined
    if (value === undefined) return this.#broken(at, end)
    this.#sink.value(value, this.#line)
    return end
  }

  /** Reads the next item, name, value or closing bracket of what is open. */
  #member(at: number): number | undefined {
    const text = this.#text
    const first = text.charAt(at)
    if ('}]'.includes(first)) return this.#open.leave() ? at + 1 : this.#giveUp('cut', at)
    const { kind, end } = findValue(text, at)
    if (kind === 'open' && !this.#isLast) {
      if (this.#mayWait(at)) return undefined
      if (first !== '"' && this.#open.enter(first)) return at + 1
    }
    const value = kind === 'closed' ? tryParseJson(text.slice(at, end)) : undefined
    if (value !== undefined && this.#open.add(value, end - at)) return end
    return this.#giveUp(text[end] === NO_TEXT ? 'encoding' : 'cut', at)
  }

  /** Passes on what is open as far as it has come. The rest is searched as any text is. */
  #giveUp(error: LogError, at: number): number {
    this.#addError(error, at)
    while (this.#open.isOpen) this.#open.leave()
    return at
  }

  /** Most objects fill the rest of their line, and need no search for their end. */
  #wholeLine(at: number): unknown {
    if (this.#triedLine === this.#line || this.#text[this.#lineEnd - 1] !== '}') return undefined
    this.#triedLine = this.#line
    return tryParseJson(this.#text.slice(at, this.#lineEnd))
  }

  #broken(at: number, end: number): number {
    const text = this.#text
    // For indented JSON, the error names the line where it breaks off, not where it starts.
    const lines = text[at + 1] === '\n' ? text.slice(at, end).trimEnd().split('\n').length - 1 : 0
    this.#addError(text[end] === NO_TEXT ? 'encoding' : 'cut', at, lines)
    this.#reportedUpTo = Math.max(this.#reportedUpTo, end - 1)
    if (OWN_RECORD.test(text.slice(at, at + OVERLAP))) this.#ownUpTo = end
    return at + 1
  }

  #string(at: number, end: number, decode: (written: string) => string): number | undefined {
    // One more character tells whether a quote ends a cell or is the first of two.
    if (end >= this.#text.length - 1 && !this.#isLast && this.#mayWait(at)) return undefined
    if (at > this.#ownUpTo) this.#sink.value(decode(this.#text.slice(at, end)), this.#line)
    return end
  }

  #mayWait(at: number): boolean {
    return this.#text.length - at <= REPORT_MAX_RECORD_CHARS
  }

  #addError(error: LogError, at: number, linesBelow = 0): void {
    if (at > this.#reportedUpTo) this.#sink.addError(error, this.#line + linesBelow)
  }
}

function search(pattern: RegExp, text: string, from: number): number {
  pattern.lastIndex = from
  return pattern.exec(text)?.index ?? text.length
}

/** Text that cannot be unescaped becomes the start of an object, which reads as truncated. */
function unescapeText(written: string): string {
  return String(tryParseJson(`"${written}"`) ?? '{')
}

function undouble(written: string): string {
  return written.replaceAll('""', '"')
}

function findValue(text: string, start: number): Extent {
  const first = text.charAt(start)
  if ('{['.includes(first)) return findExtent(text, start)
  if (first !== '"') return { kind: 'closed', end: search(END_OF_WORD, text, start) }
  const end = findStringEnd(text, start + 1)
  if (text[end] === '"') return { kind: 'closed', end: end + 1 }
  return { kind: end === text.length ? 'open' : 'broken', end }
}

/** Finds the end of the object or list at `start` by its strings and brackets. It does not validate it. */
function findExtent(text: string, start: number): Extent {
  let depth = 0
  let last = ','
  for (let at = start; at < text.length; at++) {
    const character = text.charAt(at)
    if (character === ' ' || character === '\n') continue
    if (character === '"') {
      at = findStringEnd(text, at + 1)
      if (at < text.length && text.charCodeAt(at) !== QUOTE) return { kind: 'broken', end: at }
    } else if (character === '{' || character === '[') {
      if (!':,['.includes(last) || ++depth > REPORT_MAX_NESTING) return { kind: 'broken', end: at }
    } else if (character === '}' || character === ']') {
      if (--depth === 0) return { kind: 'closed', end: at + 1 }
    } else if (!BETWEEN_STRINGS.test(character)) {
      return { kind: 'broken', end: at }
    }
    if (character !== '\t') last = character
  }
  return { kind: 'open', end: text.length }
}

/** The position of the quote that ends a string, of a control character, or of the text's end. */
function findStringEnd(text: string, from: number): number {
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === QUOTE || code < SPACE) return at
    if (code === BACKSLASH && text.charCodeAt(at + 1) >= SPACE) at++
  }
  return text.length
}
