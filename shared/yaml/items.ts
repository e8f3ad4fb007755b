import { MAX_DOCUMENT_CHARS } from '../limits/inputs.ts'
import { endOfJson } from './json-text.ts'
import { createCutter, endOfMatch, searchFrom, type TextPart } from './parts.ts'

/**
 * A document cut around the entries of its `items`. The cuts are made without parsing. One that
 * falls between quotes or brackets leaves them open in the part before it, which is then an error.
 */
export interface CutList {
  /** Maps that hold the other fields, and an empty `items`. */
  envelope: TextPart[]
  /** An item with a dash keeps it, and so parses as a list. */
  items: Iterable<TextPart>
}

const ITEMS_KEY = /items:(?<![^\r\n]items:)(?:[ \t]+#[^\r\n]*|[ \t]*)(?:\r\n?|\n)/
const CONTENT_LINE = /(?<=[\r\n]) *[^\s#]/g
const NEXT_KEY = /[\r\n](?:[^ \t\r\n#-]|-[^ \t\r\n])/g
const DASH = / *-(?![^ \t\r\n])/y
const ANCHOR = /[\s[{,]&[\w-]/

/** Undefined if the document has no `items`, or can only be parsed as a whole. */
export function cutList(document: TextPart): CutList | undefined {
  if (!document.text.includes('items')) return undefined
  return /^\s*\{/.test(document.text) ? cutJsonList(document) : cutYamlList(document)
}

function cutYamlList(document: TextPart): CutList | undefined {
  const { text } = document
  const key = ITEMS_KEY.exec(text)
  // An item may use the anchors of another.
  if (key === null || (text.length <= MAX_DOCUMENT_CHARS && ANCHOR.test(text))) return undefined
  const start = key.index + key[0].length
  const first = searchFrom(text, CONTENT_LINE, start)
  const afterDash = endOfMatch(text, DASH, first)
  if (afterDash === undefined) return undefined
  const end = searchFrom(text, NEXT_KEY, first) + 1
  const cut = createCutter(document)
  const [head, body, tail] = [cut(0, start), cut(start, end), cut(end, text.length)]
  if (!/^(?:$|\.\.\.|["']?\w+["']?:)/.test(tail.text)) return undefined
  const items = yamlItems(body, first - start, afterDash - first - 1)
  return { envelope: [head, tail], items }
}

function* yamlItems(body: TextPart, first: number, indent: number): Generator<TextPart> {
  const { text } = body
  const cut = createCutter(body)
  const nextItem = new RegExp(`[\\r\\n] {${indent}}-(?![^ \\t\\r\\n])`, 'g')
  for (let start = 0, line = first; line < text.length;) {
    const next = searchFrom(text, nextItem, line) + 1
    const end = next > text.length ? next : startOfItem(text, next, line, true)
    yield cut(start, end)
    start = end
    line = next
  }
}

/**
 * Where the item at `offset` begins, with the comments above it that are indented no deeper than
 * its dash. It looks back no further than `floor`.
 */
export function startOfItem(text: string, offset: number, floor: number, hasDash: boolean): number {
  const startOfLine = (from: number) => {
    let at = from
    while (at > floor && text[at - 1] !== '\n' && text[at - 1] !== '\r') at--
    return at
  }
  const indentOf = (line: number) => (endOfMatch(text, / */y, line) ?? line) - line
  let start = startOfLine(offset)
  while (hasDash && start > floor && endOfMatch(text, DASH, start) === undefined) {
    start = startOfLine(start - 1)
  }
  const indent = indentOf(start)
  for (let line = start; line > floor;) {
    line = startOfLine(line - 1)
    const first = text[line + indentOf(line)]
    if (first === '#' && indentOf(line) <= indent) start = line
    else if (first !== '\n' && first !== '\r') break
  }
  return start
}

function cutJsonList(document: TextPart): CutList | undefined {
  const { text } = document
  const start = startOfJsonItems(text)
  if (start === undefined) return undefined
  let end = start
  for (const range of jsonItems(text, start)) end = range.end
  if (endOfMatch(text, /\s*\]/y, end) === undefined) return undefined
  function* items(from: number) {
    const cut = createCutter(document)
    for (const range of jsonItems(text, from)) yield cut(range.start, range.end)
  }
  const rest = text.slice(0, start) + text.slice(end)
  return {
    envelope: [{ ...document, text: rest, syntax: 'json' }],
    items: items(start),
  }
}

/** The offset after `"items": [` in the outermost object. */
function startOfJsonItems(text: string): number | undefined {
  for (let at: number | undefined = 0; at !== undefined;) {
    const start = endOfMatch(text, /\s*[{,]\s*"items"\s*:\s*\[/y, at)
    if (start !== undefined) return start
    const value = endOfMatch(text, /\s*[{,]\s*"[^"\\]*"\s*:\s*/y, at)
    at = value === undefined ? undefined : endOfJson(text, value)
  }
  return undefined
}

/** Stops at the first thing that is no object. */
function* jsonItems(text: string, from: number): Generator<{ start: number; end: number }> {
  let start = endOfMatch(text, /[ \t\r\n]*(?=\{)/y, from)
  while (start !== undefined) {
    const end = endOfJson(text, start)
    if (end === undefined) return
    yield { start, end }
    start = endOfMatch(text, /[ \t\r\n]*,[ \t\r\n]*(?=\{)/y, end)
  }
}
