import { MAX_JSON_DEPTH } from '../limits/inputs.ts'
import { type Cursor, TAB_INDENTATION } from './cursor.ts'
import {
  type Anchors,
  applyProperties,
  joinProperties,
  type Properties,
  readAlias,
  readProperties,
} from './properties.ts'
import { continuePlain, readBlock, readPlain, readQuoted, UNCLOSED_QUOTE } from './scalar-styles.ts'
import { createScalar, fail, type MapSyntax, type Syntax, YamlError } from './syntax.ts'

/** A key without `?`, characters: kubectl looks no further for its colon. */
const MAX_KEY_CHARS = 1024

const NO_MAP_HERE = 'a map cannot start here: check the indentation, or quote the value'
const MISALIGNED = 'this line is not indented like the keys or dashes above it'
const TEMPLATE =
  'a key must be a string, a number or a boolean: if {{ }} is a placeholder of Helm, render the chart first'
const LONG_KEY = `a key and its colon must stand on one line, within ${MAX_KEY_CHARS} characters`

/** Fails if a document has become too large to read in bounded memory and stack. */
export function checkSize(offset: number, values: number, maxValues: number, depth: number): void {
  if (values > maxValues) fail(offset, `more than ${maxValues} values in one document`)
  if (depth > MAX_JSON_DEPTH) fail(offset, `nested deeper than ${MAX_JSON_DEPTH}`)
}

/**
 * The grammar of one document, as kubectl has it. `indent` is the column of the enclosing block
 * collection. Outside brackets, each method stops at the first token of the line after its value.
 */
export class Parser {
  readonly #cursor: Cursor
  readonly #maxValues: number
  readonly #anchors: Anchors = new Map()
  #values = 0

  constructor(cursor: Cursor, maxValues: number) {
    this.#cursor = cursor
    this.#maxValues = maxValues
  }

  /**
   * Parses from the first token on. No block collection may start on the line of a `---`. Returns
   * undefined if there is no token. Throws `YamlError`.
   */
  parse(startsLine: boolean): Syntax | undefined {
    const cursor = this.#cursor
    if (cursor.column < 0) return undefined
    const root = this.#parseValue(-1, 1, startsLine, false)
    if (cursor.column >= 0) this.#failMisaligned()
    return root
  }

  /** Parses what follows an indicator, which may be nothing. */
  #parseValue(
    indent: number,
    depth: number,
    mayOpen: boolean,
    isInMap: boolean,
    outer?: Properties,
  ): Syntax {
    const cursor = this.#cursor
    cursor.skipBlanks()
    const after = cursor.at
    const isBelow = cursor.skip()
    const { at: start, column } = cursor
    const first = cursor.text[start]
    const isBlock = first === '|' || first === '>'
    const isList = (mayOpen || isBelow) && cursor.isAt('-')
    const least = isBlock || (isList && isInMap) ? indent : indent + 1
    const isEmpty = column < 0 || (isBelow && column < least)
    if (outer === undefined) this.#count(isEmpty ? after : start, depth)
    if (isEmpty) return applyProperties(createScalar('', after, after), outer)
    if (isList) return applyProperties(this.#parseList(depth, indent), outer)
    if ((mayOpen || isBelow) && cursor.isAt('?'))
      return applyProperties(this.#parseMap(depth, start, column), outer)

    const own = readProperties(cursor, this.#anchors)
    const next = cursor.text[cursor.at]
    if (next === '\n' || next === '#')
      return this.#parseValue(indent, depth, false, isInMap, joinProperties(outer, own, start))
    if (next === '|' || next === '>')
      return applyProperties(readBlock(cursor, indent), joinProperties(outer, own, start))
    const node = this.#parseInline(indent, depth)
    if (this.#isAtColon()) {
      if (!mayOpen && !isBelow) fail(start, NO_MAP_HERE)
      if (!this.#isShortKey(start)) fail(start, LONG_KEY)
      const map = this.#parseMap(depth, start, column, applyProperties(node, own))
      return applyProperties(map, outer)
    }
    if (!this.#finish(node, indent)) this.#failAfter(node)
    return applyProperties(node, joinProperties(outer, own, start))
  }

  #parseList(depth: number, indent: number): Syntax {
    const cursor = this.#cursor
    const { at: start, column } = cursor
    const items: Syntax[] = []
    while (cursor.column === column && cursor.isAt('-')) {
      this.#checkEntry(cursor.at, column)
      cursor.skipIndicator()
      items.push(this.#parseValue(column, depth + 1, true, false))
    }
    if (cursor.column > indent && cursor.column >= column) this.#failMisaligned()
    return { kind: 'list', start, items }
  }

  /** With `firstKey`, the cursor is at the colon after it. */
  #parseMap(depth: number, start: number, column: number, firstKey?: Syntax): Syntax {
    const cursor = this.#cursor
    const entries: MapSyntax['entries'] = []
    for (let read = firstKey; read || cursor.column === column; read = undefined) {
      this.#checkEntry(read ? start : cursor.at, column)
      if (read === undefined && cursor.isAt('?')) {
        entries.push(this.#parseExplicitEntry(column, depth + 1))
        continue
      }
      const key = read ?? this.#parseKey(column, depth + 1)
      cursor.at++
      entries.push({ key, value: this.#parseValue(column, depth + 1, false, true) })
    }
    if (cursor.column > column) this.#failMisaligned()
    return { kind: 'map', start: firstKey?.start ?? start, entries }
  }

  #parseKey(indent: number, depth: number): Syntax {
    const cursor = this.#cursor
    const start = cursor.at
    if (cursor.isAt('-')) fail(start, MISALIGNED)
    const own = readProperties(cursor, this.#anchors)
    const key = applyProperties(this.#parseInline(indent, depth), own)
    if (!this.#isAtColon())
      fail(start, 'a colon and a space must follow this key: if it is no key, indent it further')
    return this.#isShortKey(start) ? key : fail(start, LONG_KEY)
  }

  /** Parses `? key`, and the `: value` on a later line. */
  #parseExplicitEntry(column: number, depth: number): MapSyntax['entries'][number] {
    const cursor = this.#cursor
    cursor.skipIndicator()
    const key = this.#parseValue(column, depth, true, true)
    if (cursor.column !== column || !cursor.isAt(':'))
      return { key, value: createScalar('', key.start, key.start) }
    this.#checkEntry(cursor.at, column)
    cursor.skipIndicator()
    return { key, value: this.#parseValue(column, depth, true, true) }
  }

  /** Parses something that may turn out to be a key. Of a plain scalar, it takes the first line. */
  #parseInline(indent: number, depth: number): Syntax {
    const cursor = this.#cursor
    const first = cursor.text[cursor.at]
    if (first === '"' || first === "'") return readQuoted(cursor)
    if (first === '[' || first === '{') return this.#parseBrackets(indent, depth)
    if (first === '*') return readAlias(cursor, this.#anchors)
    return cursor.isAt(':') ? createScalar('', cursor.at, cursor.at) : readPlain(cursor)
  }

  /** Completes what `parseInline` began, and returns true if the next token is on another line. */
  #finish(node: Syntax, indent: number): boolean {
    const isPlain = node.kind === 'scalar' && node.isPlain
    return isPlain ? continuePlain(this.#cursor, node, indent) : this.#cursor.skip()
  }

  /** Unlike the specification, kubectl does not mind how lines are indented between brackets. */
  #parseBrackets(indent: number, depth: number): Syntax {
    const cursor = this.#cursor
    const { text, at: start } = cursor
    this.#refuseTemplate()
    const node: Syntax =
      text[start] === '{' ? { kind: 'map', start, entries: [] } : { kind: 'list', start, items: [] }
    const closing = node.kind === 'map' ? '}' : ']'
    cursor.brackets++
    do {
      cursor.at++
      cursor.skip()
      if (text[cursor.at] === closing || cursor.column < 0) break
      const from = cursor.at
      this.#count(from, depth + 1)
      const { key, value } = this.#parseBracketEntry(indent, depth + 1, node.kind === 'map')
      if (node.kind === 'map') node.entries.push({ key, value: value ?? createEmptyValue(key) })
      else node.items.push(value ? { kind: 'map', start: from, entries: [{ key, value }] } : key)
    } while (text[cursor.at] === ',')
    if (text[cursor.at] !== closing) {
      const message = `a ${node.kind} that starts with ${text[start]} must end with a ${closing}, and have commas between its entries`
      fail(cursor.at, message)
    }
    cursor.brackets--
    cursor.at++
    return node
  }

  /** Parses a key with its value, or one thing alone, which is returned as `key`. */
  #parseBracketEntry(
    indent: number,
    depth: number,
    isInMap: boolean,
  ): { key: Syntax; value: Syntax | undefined } {
    const cursor = this.#cursor
    const { text, at: start } = cursor
    const isExplicit = cursor.isLenient ? cursor.isAt('?') : text[start] === '?'
    if (isExplicit) cursor.at++
    else if (text[start] === ',') fail(start, 'a value is missing before this comma')
    const key = this.#parseInBrackets(indent, depth)
    if (cursor.isLenient && isInMap) this.#splitOffColon(key)
    if (text[cursor.at] !== ':')
      return { key, value: isExplicit ? createEmptyValue(key) : undefined }
    if (!isExplicit && !this.#isShortKey(start)) cursor.tolerate(start, LONG_KEY)
    cursor.at++
    // In a list, the pair is a map of its own.
    if (!isInMap) this.#count(cursor.at, depth + 1)
    return { key, value: this.#parseInBrackets(indent, isInMap ? depth : depth + 1) }
  }

  /** YAML 1.2 needs no space in `{a:[b]}` or `{a:}`. kubectl takes that colon for part of the key. */
  #splitOffColon(key: Syntax): void {
    const cursor = this.#cursor
    if (key.kind !== 'scalar' || !key.isPlain || !key.text.endsWith(':')) return
    if (cursor.at !== key.end || cursor.text[cursor.at] === ':') return
    key.text = key.text.slice(0, -1).trimEnd()
    cursor.at = --key.end
  }

  /** Parses a key or a value, which may be nothing, and moves to the next token. */
  #parseInBrackets(indent: number, depth: number): Syntax {
    const cursor = this.#cursor
    let properties: Properties | undefined
    for (;;) {
      cursor.skipBlanks()
      const after = cursor.at
      cursor.skip()
      const { at } = cursor
      const own = readProperties(cursor, this.#anchors)
      properties = joinProperties(properties, own, at)
      if (own !== undefined) continue
      const next = cursor.text[at] ?? ','
      if (',]}'.includes(next) || (properties && next === ':' && !cursor.isLenient))
        return applyProperties(createScalar('', after, after), properties)
      const node = this.#parseInline(indent, depth)
      this.#finish(node, indent)
      return applyProperties(node, properties)
    }
  }

  #isAtColon(): boolean {
    return this.#cursor.skipBlanks() === ':' && this.#cursor.isAt(':')
  }

  /** True if the key from `start` to the cursor needs no `?`. */
  #isShortKey(start: number): boolean {
    const { text, at, lineStart } = this.#cursor
    if (start < lineStart || at - start > 2 * MAX_KEY_CHARS) return false
    return at - start <= MAX_KEY_CHARS || [...text.slice(start, at)].length <= MAX_KEY_CHARS
  }

  /** A key or a dash stands further right than its column only if a tab indents it. */
  #checkEntry(start: number, column: number): void {
    const expected = this.#cursor.lineStart + column
    if (start > expected) fail(expected, TAB_INDENTATION)
  }

  #count(offset: number, depth: number): void {
    checkSize(offset, ++this.#values, this.#maxValues, depth)
  }

  /** YAML would read `{{ name }}` as a map whose key is a map. */
  #refuseTemplate(): void {
    const { text, at } = this.#cursor
    if (text.startsWith('{{', at)) throw new YamlError(at, TEMPLATE, 'template')
  }

  #failMisaligned(): never {
    const { at, column } = this.#cursor
    this.#checkEntry(at, column)
    this.#refuseTemplate()
    return fail(at, MISALIGNED)
  }

  #failAfter(node: Syntax): never {
    const { text, at, lineStart } = this.#cursor
    if (node.kind === 'scalar' && node.isPlain) return fail(at, NO_MAP_HERE)
    // The quote that has ended this scalar was probably meant to open another.
    if (node.kind === 'scalar' && node.start < lineStart) return fail(node.start, UNCLOSED_QUOTE)
    const quotes = text[node.start] === '"' ? 'single' : 'double'
    return fail(at, `text follows the end of this value: put the whole value in ${quotes} quotes`)
  }
}

function createEmptyValue({ start }: Syntax): Syntax {
  return createScalar('', start, start)
}
