import { fail, type TextError } from './syntax.ts'

export const TAB_INDENTATION = 'tabs are not allowed as indentation: use spaces'

const TAB = 0x09
const NEWLINE = 0x0a
const SPACE = 0x20
const HASH = 0x23

/** Steps over the white space and the comments of a document that ends in a line feed. */
export class Cursor {
  readonly text: string
  readonly isLenient: boolean
  /** Where each comment so far starts. */
  readonly comments: number[] = []
  /** Where kubectl would silently drop something that is written. */
  readonly losses: TextError[] = []
  at: number
  lineStart: number
  /** Of the token that `skip` stopped at, from 0, up to a tab that indents it. -1 at the end. */
  column = 0
  /** How many brackets are open. */
  brackets = 0

  constructor(text: string, start: number, isLenient: boolean) {
    this.text = text
    this.isLenient = isLenient
    this.at = start
    this.lineStart = start === 0 ? 0 : text.lastIndexOf('\n', start - 1) + 1
  }

  /** Fails at something that YAML 1.2 allows and kubectl does not, unless the reader is lenient. */
  tolerate(offset: number, message: string): void {
    if (!this.isLenient) fail(offset, message)
  }

  /**
   * Moves to the next token, and returns true if it is the first of its line. kubectl takes a tab
   * at the start of a line only between brackets. After a plain scalar it has another rule, which
   * holds until a comment: the tab must stand at the column `tabsFrom` or later.
   */
  skip(tabsFrom?: number): boolean {
    const { text, at: start } = this
    let at = start
    let tab = -1
    let from = tabsFrom
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code === SPACE) continue
      if (code === TAB) {
        if (this.lineStart < start) continue
        if (tab < this.lineStart) tab = at
        const isAllowed = from === undefined ? this.brackets > 0 : at - this.lineStart >= from
        if (!isAllowed) this.tolerate(at, TAB_INDENTATION)
        continue
      }
      if (code === HASH) {
        at = this.skipComment(at)
        from = undefined
      } else if (code !== NEWLINE) break
      this.lineStart = at + 1
    }
    this.at = at
    this.column = at < text.length ? (tab < this.lineStart ? at : tab) - this.lineStart : -1
    return this.lineStart >= start
  }

  /** Notes the comment at this offset, and returns the end of its line. */
  skipComment(at: number): number {
    this.comments.push(at)
    return this.text.indexOf('\n', at)
  }

  /** Moves over spaces and tabs, and returns the character after them. */
  skipBlanks(): string | undefined {
    while (isBlank(this.text.charCodeAt(this.at))) this.at++
    return this.text[this.at]
  }

  /** True at this character if white space follows it. */
  isAt(indicator: '-' | ':' | '?'): boolean {
    if (this.text[this.at] !== indicator) return false
    const next = this.text.charCodeAt(this.at + 1)
    return next === NEWLINE || isBlank(next)
  }

  /** Moves over the `-`, `?` or `:` at the start of a line, and the blanks after it. */
  skipIndicator(): void {
    do this.at++
    while (this.text.charCodeAt(this.at) === SPACE)
    if (this.text.charCodeAt(this.at) === TAB) this.tolerate(this.at, TAB_INDENTATION)
  }
}

export function isBlank(code: number): boolean {
  return code === SPACE || code === TAB
}
