import { CEL_MAX_EXPRESSION_CHARS, CEL_MAX_NODES, CEL_MAX_RECURSION } from '../../../limits/cel.ts'
import type { ConstNode, ListNode, MapNode, Node, StructNode } from '../../ast.ts'
import { runeCount } from '../../code-points.ts'
import { Builder, Places } from '../../tree.ts'
import type { Issue } from '../../types.ts'
import { issueAt, sortIssues } from '../issues.ts'
import { Abort, Cursor, OPERAND_STARTS, SyntaxDiagnostic } from './cursor.ts'
import type { Token, TokenKind } from './lexer.ts'
import {
  bytesLiteral,
  doubleLiteral,
  intLiteral,
  type Literal,
  stringLiteral,
  uintLiteral,
} from './literals.ts'
import { type Macro, MacroError } from './macros.ts'
import { INFIX, LEVEL } from './operators.ts'

/** A parsed expression: macros are expanded, nothing is checked. */
export type ParseResult =
  { ok: true; ast: Node; places: Places } | { ok: false; issues: readonly Issue[] }

/** Macros by function name. */
export type MacroTable = ReadonlyMap<string, readonly Macro[]>

/**
 * The syntax tree of an expression in cel-go's grammar, optional syntax and back-quoted fields
 * included, or every error found. Bounds: 100,000 code points, 250 levels of each nesting rule,
 * 100,000 nodes.
 */
export function parse(source: string, macros: MacroTable): ParseResult {
  const tooLong = sizeIssue(source)
  if (tooLong !== undefined) return { ok: false, issues: [tooLong] }
  const cursor = new Cursor(source)
  const parser = new Parser(cursor, macros)
  const ast = parser.start()
  const issues = sortIssues(cursor.issues)
  return ast === undefined || issues.length > 0
    ? { ok: false, issues }
    : { ok: true, ast, places: parser.places }
}

function sizeIssue(source: string): Issue | undefined {
  if (source.length <= CEL_MAX_EXPRESSION_CHARS) return undefined
  const size = runeCount(source)
  if (size <= CEL_MAX_EXPRESSION_CHARS) return undefined
  const message = `expression code point size exceeds limit: size: ${size}, limit ${CEL_MAX_EXPRESSION_CHARS}`
  const end = Array.from(source.slice(0, 2 * CEL_MAX_EXPRESSION_CHARS))
    .slice(0, CEL_MAX_EXPRESSION_CHARS)
    .join('').length
  return issueAt('parse', source, end, message, 'limit')
}

/** Reserved words: not allowed as identifiers, but allowed as field names. */
const RESERVED: ReadonlySet<string> = new Set(
  'as break const continue else for function if import let loop package namespace return var void while'.split(
    ' ',
  ),
)

const INFIX_BY_TOKEN: ReadonlyMap<TokenKind, (typeof INFIX)[number]> = new Map(
  INFIX.map((operator) => [operator.text, operator]),
)

const OPERAND =
  "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}"

class Parser {
  readonly places = new Places()
  readonly #cursor: Cursor
  readonly #macros: MacroTable
  /** Nodes that replace unparsable input. Each comes with an issue, so the tree is never used. */
  readonly #placeholders = new Set<Node>()
  /** The nesting depth of operators, selections and calls in the subtree parsed last. */
  #height = 0

  constructor(cursor: Cursor, macros: MacroTable) {
    this.#cursor = cursor
    this.#macros = macros
  }

  /** The grammar's start rule; undefined after an unrecoverable error. */
  start(): Node | undefined {
    try {
      const ast = this.#expr()
      if (this.#cursor.peek.kind !== 'end') this.#cursor.unexpected('<EOF>', ['end'])
      return ast
    } catch (thrown) {
      if (thrown instanceof SyntaxDiagnostic || thrown instanceof Abort) return undefined
      throw thrown
    }
  }

  #raise(height: number, offset: number): void {
    this.#height = height
    if (height > CEL_MAX_RECURSION) this.#cursor.tooDeep(offset)
  }

  #id(offset: number): number {
    if (this.places.count >= CEL_MAX_NODES) {
      this.#cursor.report(offset, `expression count exceeds limit of ${CEL_MAX_NODES}`)
      throw new Abort()
    }
    return this.places.add(offset)
  }

  // --- operators

  #expr(): Node {
    this.#cursor.enter('expr')
    const start = this.#cursor.peek.start
    const condition = this.#logical('||', '_||_')
    const node = this.#cursor.peek.kind === '?' ? this.#conditional(condition, start) : condition
    this.#cursor.leave('expr')
    return node
  }

  #conditional(condition: Node, start: number): Node {
    const height = this.#height
    const question = this.#cursor.take()
    const yes = this.#logical('||', '_||_')
    const yesHeight = this.#height
    this.#cursor.expect(':')
    const no = this.#expr()
    this.#raise(Math.max(height, yesHeight, this.#height) + 1, question.start)
    return this.#call('_?_:_', [condition, yes, no], start, question.start)
  }

  /** A chain of `||` or `&&`, balanced as cel-go balances it. */
  #logical(kind: '||' | '&&', fn: string): Node {
    const start = this.#cursor.peek.start
    const term = () => (kind === '||' ? this.#logical('&&', '_&&_') : this.#relation())
    const first = term()
    if (this.#cursor.peek.kind !== kind) return first
    let height = this.#height
    const chain: Chain = {
      fn,
      terms: [first],
      operators: [],
      starts: [start],
      ends: [this.#cursor.end],
    }
    while (this.#cursor.peek.kind === kind) {
      chain.operators.push(this.#cursor.take().start)
      chain.starts.push(this.#cursor.peek.start)
      chain.terms.push(term())
      chain.ends.push(this.#cursor.end)
      height = Math.max(height, this.#height)
    }
    this.#height = height
    return this.#balanced(chain, 0, chain.operators.length - 1)
  }

  #balanced(chain: Chain, low: number, high: number): Node {
    const mid = (low + high + 1) >> 1
    const left = mid === low ? chain.terms[mid] : this.#balanced(chain, low, mid - 1)
    const right = mid === high ? chain.terms[mid + 1] : this.#balanced(chain, mid + 1, high)
    const place = chain.operators[mid] ?? 0
    const pos: [number, number] = [chain.starts[low] ?? 0, chain.ends[high + 1] ?? 0]
    // `low..high` lies within the operators, and there is one more term than operators.
    const args = [left as Node, right as Node]
    return { k: 'call', id: this.#id(place), pos, fn: chain.fn, args }
  }

  #relation(): Node {
    this.#cursor.enter('relation')
    const start = this.#cursor.peek.start
    let levels = 1
    let node = this.#calc(LEVEL.sum)
    for (;;) {
      const operation = INFIX_BY_TOKEN.get(this.#cursor.peek.kind)
      if (operation?.level !== LEVEL.relation) break
      const height = this.#height
      this.#cursor.enter('relation')
      levels++
      const operator = this.#cursor.take()
      this.#cursor.enter('relation')
      const right = this.#calc(LEVEL.sum)
      this.#cursor.leave('relation')
      this.#raise(Math.max(height, this.#height) + 1, operator.start)
      node = this.#call(operation.fn, [node, right], start, operator.start)
    }
    this.#cursor.leave('relation', levels)
    return node
  }

  /** Arithmetic by precedence climbing: parses operators of precedence `level` or higher. */
  #calc(level: number): Node {
    this.#cursor.enter('calc')
    const start = this.#cursor.peek.start
    let levels = 1
    let node = this.#unary()
    for (;;) {
      const operation = INFIX_BY_TOKEN.get(this.#cursor.peek.kind)
      if (operation === undefined || operation.level < level) break
      const height = this.#height
      this.#cursor.enter('calc')
      levels++
      const operator = this.#cursor.take()
      const right = this.#calc(operation.level + 1)
      this.#raise(Math.max(height, this.#height) + 1, operator.start)
      node = this.#call(operation.fn, [node, right], start, operator.start)
    }
    this.#cursor.leave('calc', levels)
    return node
  }

  /** An operand after any number of `!` or of `-`, pairs of which cancel out. */
  #unary(): Node {
    const first = this.#cursor.peek
    if (first.kind === '-' && isNumber(this.#cursor.kindAt(1))) return this.#member()
    if (first.kind !== '!' && first.kind !== '-') return this.#member()
    let count = 0
    while (this.#cursor.skip(first.kind)) count++
    const operand = this.#member()
    if (count % 2 === 0) return operand
    return this.#call(first.kind === '!' ? '!_' : '-_', [operand], first.start, first.start)
  }

  #call(fn: string, args: Node[], start: number, place: number): Node {
    return { k: 'call', id: this.#id(place), pos: [start, this.#cursor.end], fn, args }
  }

  // --- selections and calls

  #member(): Node {
    this.#cursor.enter('member')
    const start = this.#cursor.peek.start
    let levels = 1
    let node = this.#primary()
    for (
      let kind = this.#cursor.peek.kind;
      kind === '.' || kind === '[';
      kind = this.#cursor.peek.kind
    ) {
      this.#cursor.enter('member')
      levels++
      node = kind === '.' ? this.#selection(node, start) : this.#index(node, start)
    }
    this.#cursor.leave('member', levels)
    return node
  }

  #selection(operand: Node, start: number): Node {
    const height = this.#height
    const dot = this.#cursor.take()
    const optional = this.#cursor.skip('?')
    const name =
      this.#cursor.skip('ident') ??
      this.#cursor.skip('quoted') ??
      (optional ? this.#cursor.unexpected('IDENTIFIER') : this.#cursor.noAlternative(dot))
    const field = this.#fieldName(name)
    if (optional === undefined && name.kind === 'ident' && this.#cursor.peek.kind === '(') {
      return this.#memberCall(operand, field, start)
    }
    this.#raise(height + 1, dot.start)
    if (optional !== undefined) {
      const key = this.#literal({ value: { string: field } }, name.start)
      return this.#call('_?._', [operand, key], start, dot.start)
    }
    const id = this.#id(dot.start)
    return { k: 'select', id, pos: [start, this.#cursor.end], operand, field }
  }

  #fieldName(token: Token): string {
    const text = this.#cursor.text(token)
    return token.kind === 'quoted' ? text.slice(1, -1) : text
  }

  #memberCall(target: Node, name: string, start: number): Node {
    const height = this.#height
    const open = this.#cursor.take()
    const args = this.#args()
    this.#raise(Math.max(height, this.#height) + 1, open.start)
    return this.#callOrMacro(name, args, target, start, open.start)
  }

  #index(operand: Node, start: number): Node {
    const height = this.#height
    const open = this.#cursor.take()
    const optional = this.#cursor.skip('?')
    const index = this.#enclosed()
    this.#cursor.expect(']')
    this.#raise(Math.max(height, this.#height) + 1, open.start)
    const fn = optional === undefined ? '_[_]' : '_[?_]'
    return this.#call(fn, [operand, index], start, open.start)
  }

  #callOrMacro(
    fn: string,
    args: Node[],
    target: Node | undefined,
    start: number,
    open: number,
  ): Node {
    const expanded = this.#expand(fn, args, target, start, open)
    if (expanded !== undefined) return expanded
    const pos: [number, number] = [start, this.#cursor.end]
    const receiver = target === undefined ? {} : { target }
    return { k: 'call', id: this.#id(open), pos, fn, ...receiver, args }
  }

  #expand(
    fn: string,
    args: Node[],
    target: Node | undefined,
    start: number,
    open: number,
  ): Node | undefined {
    const macro = this.#macros
      .get(fn)
      ?.find(
        (m) => m.receiver === (target !== undefined) && (m.args ?? args.length) === args.length,
      )
    if (macro === undefined || args.some((arg) => this.#placeholders.has(arg))) return undefined
    const build = new Builder(this.places, [start, this.#cursor.end], open)
    try {
      const node = macro.expand(build, args, target)
      if (this.places.count > CEL_MAX_NODES) this.#id(open)
      return node
    } catch (thrown) {
      if (!(thrown instanceof MacroError)) throw thrown
      this.#cursor.report(this.places.of(thrown.node), thrown.message)
      return this.#placeholder(open)
    }
  }

  // --- operands

  #primary(): Node {
    this.#height = 0
    const token = this.#cursor.peek
    switch (token.kind) {
      case 'ident':
        return this.#isMessage(0) ? this.#message() : this.#identOrCall()
      case '.':
        if (this.#cursor.kindAt(1) !== 'ident') break
        return this.#isMessage(1) ? this.#message() : this.#identOrCall()
      case '(':
        return this.#nested()
      case '[':
        return this.#list()
      case '{':
        return this.#map()
      case 'true':
      case 'false':
        return this.#literal({ value: { bool: this.#cursor.take().kind === 'true' } }, token.start)
      case 'null':
        this.#cursor.take()
        return this.#literal({ value: { null: true } }, token.start)
      case '-':
        if (isNumber(this.#cursor.kindAt(1))) return this.#number()
        break
      case 'int':
      case 'uint':
      case 'double':
        return this.#number()
      case 'string':
        return this.#literal(stringLiteral(this.#cursor.text(this.#cursor.take())), token.start)
      case 'bytes':
        return this.#literal(bytesLiteral(this.#cursor.text(this.#cursor.take())), token.start)
      default:
        break
    }
    return this.#cursor.unexpected(OPERAND, OPERAND_STARTS)
  }

  #nested(): Node {
    this.#cursor.take()
    const node = this.#enclosed()
    this.#cursor.expect(')')
    return node
  }

  #number(): Node {
    const start = this.#cursor.peek.start
    const negative = this.#cursor.skip('-') !== undefined
    const token = this.#cursor.take()
    const text = this.#cursor.text(token)
    if (token.kind === 'uint') return this.#literal(uintLiteral(text), start)
    const read = token.kind === 'int' ? intLiteral : doubleLiteral
    return this.#literal(read(text, negative), start)
  }

  #placeholder(start: number): Node {
    const node: Node = this.#literal({ value: { null: true } }, start)
    this.#placeholders.add(node)
    return node
  }

  /** A constant node from `start` to the end of the last consumed token. */
  #literal(literal: Literal, start: number): Node {
    const value: ConstNode['value'] = 'value' in literal ? literal.value : { null: true }
    const node: Node = { k: 'const', id: this.#id(start), pos: [start, this.#cursor.end], value }
    if ('value' in literal) return node
    this.#cursor.report(start, literal.error)
    this.#placeholders.add(node)
    return node
  }

  #identOrCall(): Node {
    const start = this.#cursor.peek.start
    const dot = this.#cursor.skip('.')
    const word = this.#cursor.expect('ident')
    const text = this.#cursor.text(word)
    if (RESERVED.has(text)) this.#cursor.report(start, `reserved identifier: ${text}`)
    const name = dot === undefined ? text : `.${text}`
    const open = this.#cursor.skip('(')
    if (open !== undefined) {
      return this.#callOrMacro(name, this.#args(), undefined, start, open.start)
    }
    return { k: 'ident', id: this.#id(word.start), pos: [start, this.#cursor.end], name }
  }

  /** True when a message literal (`a.b.C{`) starts `ahead` tokens from here. */
  #isMessage(ahead: number): boolean {
    let at = ahead + 1
    while (this.#cursor.kindAt(at) === '.' && this.#cursor.kindAt(at + 1) === 'ident') at += 2
    return this.#cursor.kindAt(at) === '{'
  }

  #message(): Node {
    const start = this.#cursor.peek.start
    let name = this.#cursor.skip('.') === undefined ? '' : '.'
    name += this.#cursor.text(this.#cursor.take())
    while (this.#cursor.skip('.')) name += `.${this.#cursor.text(this.#cursor.take())}`
    const open = this.#cursor.expect('{')
    const fields: StructNode['fields'] = []
    this.#items('}', true, (optional) => {
      const field =
        this.#cursor.skip('ident') ??
        this.#cursor.skip('quoted') ??
        this.#cursor.unexpected('IDENTIFIER')
      const colon = this.#cursor.expect(':')
      const entry = { name: this.#fieldName(field), value: this.#expr(), ...optional }
      this.places.addField(entry, colon.start)
      fields.push(entry)
    })
    return { k: 'struct', id: this.#id(open.start), pos: [start, this.#cursor.end], name, fields }
  }

  #list(): Node {
    const open = this.#cursor.take()
    const elements: Node[] = []
    const optionals: number[] = []
    this.#items(']', true, (optional) => {
      if (optional.optional) optionals.push(elements.length)
      elements.push(this.#expr())
    })
    const node: ListNode = {
      k: 'list',
      id: this.#id(open.start),
      pos: [open.start, this.#cursor.end],
      elements,
    }
    return optionals.length === 0 ? node : { ...node, optional: optionals }
  }

  #map(): Node {
    const open = this.#cursor.take()
    const entries: MapNode['entries'] = []
    this.#items('}', true, (optional) => {
      const key = this.#expr()
      this.#cursor.expect(':')
      entries.push({ key, value: this.#expr(), ...optional })
    })
    return { k: 'map', id: this.#id(open.start), pos: [open.start, this.#cursor.end], entries }
  }

  #args(): Node[] {
    const args: Node[] = []
    this.#items(')', false, () => {
      args.push(this.#expr())
    })
    return args
  }

  /**
   * Parses comma-separated items and consumes `close`. A `literal` allows `?` before an item, a
   * trailing comma and a lone comma. An unparsable item is skipped up to the next comma or `close`.
   */
  #items(
    close: ')' | ']' | '}',
    literal: boolean,
    item: (optional: { optional?: true }) => void,
  ): void {
    let height = 0
    let more = this.#cursor.peek.kind !== close && !(literal && this.#loneComma(close))
    while (more) {
      this.#height = 0
      this.#cursor.recovering(() =>
        item(literal && this.#cursor.skip('?') ? { optional: true } : {}),
      )
      height = Math.max(height, this.#height)
      more = this.#cursor.skip(',') !== undefined
      if (literal && this.#cursor.peek.kind === close) more = false
    }
    if (literal && this.#cursor.peek.kind !== close) {
      this.#cursor.unexpected(`{'${close}', ','}`, [close, ','])
    }
    this.#cursor.expect(close)
    this.#height = height
  }

  #loneComma(close: TokenKind): boolean {
    if (this.#cursor.peek.kind !== ',' || this.#cursor.kindAt(1) !== close) return false
    this.#cursor.take()
    return true
  }

  /**
   * An expression in brackets. After a syntax error, skips to the bracket and yields a placeholder.
   */
  #enclosed(): Node {
    return this.#cursor.recovering(() => this.#expr()) ?? this.#placeholder(this.#cursor.peek.start)
  }
}

interface Chain {
  fn: string
  terms: Node[]
  /** Offset of the operator before each term but the first. */
  operators: number[]
  starts: number[]
  ends: number[]
}

function isNumber(kind: TokenKind): boolean {
  return kind === 'int' || kind === 'double'
}
