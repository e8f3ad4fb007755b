import { CEL_MAX_RECURSION } from '../../../limits/cel.ts'
import type { Issue } from '../../types.ts'
import { issueAt, MAX_REPORTED_ISSUES } from '../issues.ts'
import { type Token, type TokenKind, tokenize } from './lexer.ts'

/** A syntax error that the enclosing list, map or call recovers from. */
export class SyntaxDiagnostic extends Error {}

/** Ends the whole parse. */
export class Abort extends Error {}

/** The rules whose nesting is limited. As in cel-go, each open rule is one level. */
type Rule = 'expr' | 'relation' | 'calc' | 'member'

/** The tokens that an operand can start with. */
export const OPERAND_STARTS: readonly TokenKind[] = [
  '[',
  '{',
  '(',
  '.',
  '-',
  '!',
  'true',
  'false',
  'null',
  'double',
  'int',
  'uint',
  'string',
  'bytes',
  'ident',
]

/** These tokens show that the expected one was merely omitted. */
const FOLLOWERS: Partial<Record<TokenKind, readonly TokenKind[]>> = {
  ')': ['end'],
  ']': ['end'],
  ':': OPERAND_STARTS,
}

/** The parser's state: token position, issues so far and recursion depths. */
export class Cursor {
  readonly issues: Issue[] = []
  readonly #source: string
  readonly #tokens: readonly Token[]
  readonly #depths: Record<Rule, number> = { expr: 0, relation: 0, calc: 0, member: 0 }
  #next = 0

  constructor(source: string) {
    this.#source = source
    const tokens = tokenize(source)
    for (const token of tokens) {
      if (token.kind === 'bad') this.#reportBad(token)
    }
    this.#tokens = tokens.filter((token) => token.kind !== 'bad')
  }

  /** The next token; at the end it is `end`. */
  get peek(): Token {
    // The last token is `end`, and nothing reads past it.
    return this.#tokens[this.#next] as Token
  }

  /** The kind of the token `ahead` places after the next one. */
  kindAt(ahead: number): TokenKind {
    return this.#tokens[this.#next + ahead]?.kind ?? 'end'
  }

  take(): Token {
    const token = this.peek
    if (token.kind !== 'end') this.#next++
    return token
  }

  /** Consumes and returns the next token if it is of this kind. */
  skip(kind: TokenKind): Token | undefined {
    return this.peek.kind === kind ? this.take() : undefined
  }

  /**
   * Consumes the next token; throws SyntaxDiagnostic if it is not of this kind. Like cel-go's
   * parser, it says so if one token less or more would do.
   */
  expect(kind: TokenKind): Token {
    const token = this.skip(kind)
    if (token !== undefined) return token
    const isMissing = this.kindAt(1) !== kind && FOLLOWERS[kind]?.includes(this.peek.kind)
    if (isMissing) this.#fail(`missing '${kind}' at '${this.#found}'`)
    return this.unexpected(`'${kind}'`, [kind])
  }

  text(token: Token): string {
    return this.#source.slice(token.start, token.end)
  }

  /** UTF-16 offset after the token taken last. */
  get end(): number {
    return this.#tokens[this.#next - 1]?.end ?? 0
  }

  /** Adds an issue; past the hundredth throws Abort. */
  report(offset: number, message: string, kind?: Issue['kind']): void {
    if (this.issues.length >= MAX_REPORTED_ISSUES) throw new Abort()
    this.issues.push(issueAt('parse', this.#source, offset, message, kind))
  }

  /**
   * Reports the next token, as extraneous if one of `kinds` follows it, and throws
   * SyntaxDiagnostic.
   */
  unexpected(expected: string, kinds: readonly TokenKind[] = []): never {
    const error = kinds.includes(this.kindAt(1)) ? 'extraneous' : 'mismatched'
    this.#fail(`${error} input '${this.#found}' expecting ${expected}`)
  }

  /** Reports that no rule starts with `first` and the next token, and throws SyntaxDiagnostic. */
  noAlternative(first: Token): never {
    const text = this.#source.slice(first.start, this.peek.end).slice(0, QUOTED_CHARS)
    this.#fail(`no viable alternative at input '${text.replaceAll('\n', '\\n')}'`)
  }

  get #found(): string {
    return this.peek.kind === 'end' ? '<EOF>' : this.text(this.peek).slice(0, QUOTED_CHARS)
  }

  #fail(message: string): never {
    this.report(this.peek.start, `Syntax error: ${message}`)
    throw new SyntaxDiagnostic()
  }

  /** Enters a rule; throws Abort when that is one level too many. */
  enter(rule: Rule): void {
    this.#depths[rule]++
    if (this.#depths[rule] > CEL_MAX_RECURSION) this.tooDeep(this.peek.start)
  }

  leave(rule: Rule, levels = 1): void {
    this.#depths[rule] -= levels
  }

  tooDeep(offset: number): never {
    this.report(offset, `expression recursion limit exceeded: ${CEL_MAX_RECURSION}`, 'limit')
    throw new Abort()
  }

  /**
   * Runs `read` with error recovery: on SyntaxDiagnostic, skips to the comma or bracket that ends
   * the item and returns undefined. Rethrows if there is no such token.
   */
  recovering<T>(read: () => T): T | undefined {
    const depths = { ...this.#depths }
    try {
      return read()
    } catch (thrown) {
      if (!(thrown instanceof SyntaxDiagnostic) || !this.#skipItem()) throw thrown
      Object.assign(this.#depths, depths)
      return undefined
    }
  }

  #skipItem(): boolean {
    let open = 0
    for (;;) {
      const { kind } = this.peek
      if (kind === 'end') return false
      const closes = kind === ')' || kind === ']' || kind === '}'
      if (open === 0 && (closes || kind === ',')) return true
      if (kind === '(' || kind === '[' || kind === '{') open++
      if (closes) open--
      this.take()
    }
  }

  #reportBad(token: Token): void {
    if (this.issues.length >= MAX_REPORTED_ISSUES) return
    // Half an operator is quoted with the character that should have been its other half.
    const end = /^[=&|]$/.test(this.text(token)) ? token.end + 1 : token.end
    const text = this.#source.slice(token.start, end).slice(0, QUOTED_CHARS)
    this.report(token.start, `Syntax error: token recognition error at: '${text}'`)
  }
}

/** The most source characters quoted in a message. */
const QUOTED_CHARS = 80
