import { CST } from 'yaml'
import type { JsonValue } from '../json.ts'
import { doubleQuoted, hasJsonOnlyEscape } from './escapes.ts'
import { plainJson } from './scalars.ts'
import { createNode, type SourceNode } from './source-node.ts'

/** Thrown for syntax that is left to the library. It is shared, as stack traces are slow. */
export const UNCOMMON = new Error('uncommon YAML')

export function giveUp(): never {
  throw UNCOMMON
}

const FIRST = /(?:[^\s\-?:,[\]{}#&*!|>'"%@`]|-(?=[^\s,[\]{}]))/.source
const REST = /[^ \t\n:]*(?:(?: *:(?![ \t\n])| +[^ \t\n:#])[^ \t\n:]*)*/.source
const REST_IN_FLOW = /(?:[^\s:?,[\]{}]|:(?![\s,[\]{}])| +[^\s:?,[\]{}#])*/.source
const PLAIN = new RegExp(FIRST + REST, 'y')
const PLAIN_IN_FLOW = new RegExp(FIRST + REST_IN_FLOW, 'y')
const NEXT_LINE_OF_PLAIN = new RegExp(REST, 'y')
const SINGLE_QUOTED = /'[^']*(?:''[^']*)*'/y
const DOUBLE_QUOTED = /"[^"\\]*(?:\\.[^"\\]*)*"/sy
const NEEDS_DECODING = /[\n\\]|''/
const UNLIKE_JSON = /[^ -\uffff]|\\[^"\\nrt]/
const BLOCK_HEADER = /[|>][-+]?(?= *\n| +#)/y
const SPACES = / */y

const NEWLINE = 0x0a
const SPACE = 0x20
const HASH = 0x23

/** Steps through the scalars, comments and white space of a text that ends in a line feed. */
export class CommonTokens {
  readonly text: string
  /** Where each comment so far starts. */
  readonly comments: number[] = []
  at = 0
  lineStart = 0
  /** Of the token that `skip` stopped at, from 0. It is -1 at the end of the text. */
  column = 0

  constructor(text: string) {
    this.text = text
  }

  /** Moves to the next token; true if it is on another line. A tab is never accepted there. */
  skip(): boolean {
    const { text, lineStart } = this
    let at = this.at
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code === SPACE) continue
      if (code === HASH) at = this.#comment(at)
      else if (code !== NEWLINE) break
      this.lineStart = at + 1
    }
    this.at = at
    this.column = at < text.length ? at - this.lineStart : -1
    return this.lineStart !== lineStart
  }

  #comment(at: number): number {
    if (at > this.lineStart && this.text.charCodeAt(at - 1) !== SPACE) giveUp()
    this.comments.push(at)
    return this.text.indexOf('\n', at)
  }

  /** True at this character if white space follows it. */
  isAt(indicator: '-' | ':'): boolean {
    if (this.text[this.at] !== indicator) return false
    const next = this.text.charCodeAt(this.at + 1)
    return next === SPACE || next === NEWLINE
  }

  /** A value that was left out after the indicator that ends at `from`. */
  empty(from: number): SourceNode {
    const at = this.#endOf(SPACES, from)
    return createNode(null, at, at)
  }

  /** A quoted scalar, or the first line of a plain one. */
  scalar(isInFlow: boolean): JsonValue {
    const { text, at } = this
    const first = text[at]
    if (first === '"') return this.#quoted(DOUBLE_QUOTED, 'double-quoted-scalar')
    if (first === "'") return this.#quoted(SINGLE_QUOTED, 'single-quoted-scalar')
    this.at = this.#endOf(isInFlow ? PLAIN_IN_FLOW : PLAIN, at)
    const value = plainJson(text.slice(at, this.at))
    return value === undefined ? giveUp() : value
  }

  #quoted(pattern: RegExp, type: CST.FlowScalar['type']): string {
    const start = this.at
    this.at = this.#endOf(pattern, start)
    const body = this.text.slice(start + 1, this.at - 1)
    if (!NEEDS_DECODING.test(body)) return body
    if (body.includes('\n')) this.lineStart = start + body.lastIndexOf('\n') + 2
    const source = this.text.slice(start, this.at)
    if (type === 'single-quoted-scalar') return decode({ type, offset: 0, indent: 0, source })
    // The library builds a string character by character, at 30 bytes each.
    if (!UNLIKE_JSON.test(body)) return String(JSON.parse(source))
    return hasJsonOnlyEscape(source) ? giveUp() : doubleQuoted(source, giveUp)
  }

  /** The plain scalar that begins at `start` and goes on here, on lines deeper than `indent`. */
  folded(start: number, indent: number): SourceNode {
    if (this.text[start] === '"' || this.text[start] === "'") giveUp()
    let end = start
    while (this.column > indent) {
      if ((this.comments.at(-1) ?? -1) > start) giveUp()
      end = this.#endOf(NEXT_LINE_OF_PLAIN, this.at)
      this.at = end
      if (!this.skip()) giveUp()
    }
    const source = this.text.slice(start, end)
    return createNode(decode({ type: 'scalar', offset: 0, indent, source }), start, end)
  }

  /** A `|` or `>` scalar in a collection at column `indent`. */
  block(indent: number): SourceNode {
    const { text, at: start } = this
    const header = text.slice(start, this.#endOf(BLOCK_HEADER, start))
    const after = this.#endOf(SPACES, start + header.length)
    const from = (text[after] === '#' ? this.#comment(after) : after) + 1
    const first = this.#endOf(/[ \n]*/y, from)
    const column = first - text.lastIndexOf('\n', first - 1) - 1
    if (column <= indent || first === text.length || text[first] === '\t') giveUp()
    const end = this.#endOfBlock(from, column, header.endsWith('+'))
    this.at = end
    this.lineStart = end
    this.skip()
    const props = [{ type: 'block-scalar-header' as const, offset: 0, indent, source: header }]
    const source = text.slice(from, end)
    return createNode(
      decode({ type: 'block-scalar', offset: 0, indent, props, source }),
      start,
      end,
    )
  }

  #endOfBlock(from: number, column: number, keepsEmptyLines: boolean): number {
    let end = from
    for (let line = from; line < this.text.length;) {
      const indent = this.#endOf(SPACES, line) - line
      const isEmpty = indent <= column && this.text[line + indent] === '\n'
      if (indent < column && !isEmpty) break
      line = this.text.indexOf('\n', line + indent) + 1
      if (keepsEmptyLines || !isEmpty) end = line
    }
    return end
  }

  #endOf(pattern: RegExp, from: number): number {
    pattern.lastIndex = from
    return pattern.test(this.text) ? pattern.lastIndex : giveUp()
  }
}

/** Escapes, folding and chomping are the library's. */
function decode(token: CST.FlowScalar | CST.BlockScalar): string {
  return CST.resolveAsScalar(token, true, giveUp).value
}
