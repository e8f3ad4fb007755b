import { and, indented, LINE_CHARS, not, or, quoted } from '../../../expression.ts'
import { throwUntranslatable } from '../untranslatable.ts'
import type { Formula, Junction, Loop, Presence, Reference } from './formula.ts'

/**
 * Each variable with a default doubles a formula's length. A longer formula is refused as
 * unreadable.
 */
const MAX_FORMULA_CHARS = 40_000

const printed = new WeakMap<object, string>()

/** The CEL of a formula. Two formulas are the same if their CEL is. */
export function print(formula: Formula): string {
  if (typeof formula === 'boolean') return String(formula)
  const text = printed.get(formula) ?? printNode(formula)
  if (text.length > MAX_FORMULA_CHARS)
    throwUntranslatable('a rule that needs such a long CEL expression')
  printed.set(formula, text)
  return text
}

function printNode(formula: Exclude<Formula, boolean>): string {
  switch (formula.op) {
    case 'and':
    case 'or':
      return (formula.op === 'and' ? and : or)(gatherLiterals(formula))
    case 'if': {
      const [condition, ifTrue] = [formula.condition, formula.ifTrue].map((each) =>
        typeof each === 'object' && each.op === 'if' ? `(${print(each)})` : print(each),
      )
      const line = `${condition} ? ${ifTrue} : ${print(formula.ifFalse)}`
      if (fitsLine(line)) return line
      return `${condition} ?\n${indented(`${ifTrue} :\n${print(formula.ifFalse)}`)}`
    }
    case 'has':
      return printPresence(formula)
    case 'test': {
      const text = formula.write(printReference(formula.subject))
      return formula.isNegated ? negate(text) : text
    }
    default:
      return printLoop(formula)
  }
}

function fitsLine(text: string): boolean {
  return text.length <= LINE_CHARS && !text.includes('\n')
}

function printLoop({ op, subject, write, item, body }: Loop): string {
  return printMacro(write(printReference(subject)), op, item, print(body))
}

/** `list.macro(item, body)`, with a long body on lines of its own. */
export function printMacro(list: string, macro: string, item: string, body: string): string {
  const line = `${list}.${macro}(${item}, ${body})`
  return fitsLine(line) ? line : `${list}.${macro}(${item},\n${indented(body)})`
}

export function printReference({ root, steps, optionalFrom, fallback }: Reference): string {
  const selections = steps.map((step, index) => {
    const mark = optionalFrom !== undefined && index >= optionalFrom ? '?' : ''
    return isIdentifier(step) ? `.${mark}${step}` : `[${mark}${quoted(step)}]`
  })
  return `${root}${selections.join('')}${fallback === undefined ? '' : `.orValue(${fallback})`}`
}

function printPresence({ subject, isNegated }: Presence): string {
  const { steps, optionalFrom = steps.length } = subject
  const name = steps.at(-1) ?? ''
  const parent = printReference({ ...subject, steps: steps.slice(0, -1) })
  const text = isIdentifier(name)
    ? `has(${parent}.${name})`
    : optionalFrom < steps.length - 1
      ? `${parent}[?${quoted(name)}].hasValue()`
      : `${quoted(name)} in ${parent}`
  return isNegated ? not(text) : text
}

/** True if the name can follow a dot. CEL allows that for all reserved words but these four. */
function isIdentifier(name: string): boolean {
  return /^[A-Za-z_]\w*$/.test(name) && !['true', 'false', 'null', 'in'].includes(name)
}

const OPPOSITES: Readonly<Record<string, string>> = {
  '==': '!=',
  '!=': '==',
  '<': '>=',
  '>=': '<',
  '>': '<=',
  '<=': '>',
}

function negate(text: string): string {
  const found = splitComparison(text)
  if (found !== undefined) return `${found.left} ${OPPOSITES[found.operator]} ${found.right}`
  return text.startsWith('!') && !blankInner(text).includes(' ') ? text.slice(1) : not(text)
}

/** Splits CEL into operands and operator. Returns undefined unless it is a single comparison. */
export function splitComparison(text: string) {
  const outer = blankInner(text)
  const [left = '', operator, , ...more] = outer.split(/ ([=!]=|[<>]=?) /)
  if (operator === undefined || more.length > 0 || /\s(&&|\|\||\?|in)\s/.test(outer))
    return undefined
  const right = text.slice(left.length + operator.length + 2)
  return { left: text.slice(0, left.length), operator, right }
}

/**
 * Adds parentheses if they are needed to select a field of the expression or call a method on it.
 */
export function parenthesize(text: string): string {
  return /\s/.test(blankInner(text)) ? `(${text})` : text
}

/** The text with `_` for each character in strings and brackets. */
function blankInner(text: string): string {
  const blank = (part: string) => '_'.repeat(part.length)
  let rest = text.replaceAll(/'[^']*'|"(?:[^"\\]|\\.)*"/g, blank)
  for (let before = ''; before !== rest;) {
    before = rest
    rest = rest.replaceAll(/[([{][^()[\]{}]*[)\]}]/g, blank)
  }
  return rest
}

/** The patterns for string and integer literals, which one CEL list must not mix. */
const LITERALS = [/^(r?'[^']*'|"([^"\\]|\\.)*")$/, /^-?\d+$/]

export function isLiteral(text: string): boolean {
  return text === 'true' || text === 'false' || LITERALS.some((each) => each.test(text))
}

/** The operands, with `a == 1 || a == 2` as `a in [1, 2]`, and its negation likewise. */
function gatherLiterals({ op, of }: Junction): string[] {
  const groups: { text: string; key?: string; left?: string; members: string[] }[] = []
  for (const text of of.map(print)) {
    const { left, operator, right = '' } = splitComparison(text) ?? {}
    const type = LITERALS.findIndex((each) => each.test(right))
    if (left === undefined || type < 0 || operator !== (op === 'or' ? '==' : '!=')) {
      groups.push({ text, members: [] })
      continue
    }
    const key = `${type} ${left}`
    const same = groups.find((each) => each.key === key)
    if (same) same.members.push(right)
    else groups.push({ text, key, left, members: [right] })
  }
  return groups.map(({ text, left, members }) => {
    if (members.length < 2) return text
    const among = `${left} in ${printList(members)}`
    return op === 'or' ? among : not(among)
  })
}

/** A CEL list, with one item on each line if it is long. */
export function printList(items: readonly string[]): string {
  const line = `[${items.join(', ')}]`
  return fitsLine(line) ? line : `[\n${indented(items.join(',\n'))}\n]`
}
