import { folded } from './case-fold.ts'
import { escapedRune } from './escape.ts'
import { negate, normalise, type Ranges } from './ranges.ts'
import { BAD_RANGE, type PatternCursor, refuse } from './syntax.ts'
import { property } from './unicode.ts'

/** The runes of a bracket expression, from its `[` on. */
export function bracketClass(cursor: PatternCursor, fold: boolean): Ranges {
  const from = cursor.at++
  const negated = cursor.takes('^')
  const pairs: number[] = []
  const single: number[] = []
  // A `]` is an ordinary character when it comes first.
  for (let first = true; first || !cursor.takes(']'); first = false) {
    const named = posix(cursor, fold) ?? escapedClass(cursor, fold)
    if (named !== undefined) for (const rune of named) pairs.push(rune)
    else addRange(cursor, from, single)
  }
  const plain = normalise(single)
  const ranges = normalise([...pairs, ...(fold ? folded(plain) : plain)])
  return negated ? negate(ranges) : ranges
}

function addRange(cursor: PatternCursor, from: number, pairs: number[]): void {
  const start = cursor.at
  const low = classRune(cursor, from)
  let high = low
  // Before the closing bracket a `-` is an ordinary character.
  if (cursor.sees('-') && !cursor.sees('-]')) {
    cursor.at++
    high = classRune(cursor, from)
    if (high < low) refuse(BAD_RANGE, cursor.since(start))
  }
  pairs.push(low, high)
}

function classRune(cursor: PatternCursor, from: number): number {
  if (cursor.done) refuse('missing closing ]', cursor.text.slice(from))
  return cursor.sees('\\') ? escapedRune(cursor) : cursor.rune()
}

function posix(cursor: PatternCursor, fold: boolean): Ranges | undefined {
  if (!cursor.sees('[:') || cursor.at + 2 > cursor.lastClassEnd) return undefined
  const end = cursor.text.indexOf(':]', cursor.at + 2)
  const from = cursor.at
  cursor.at = end + 2
  return posixClass(cursor.text.slice(from + 2, end), fold) ?? refuse(BAD_RANGE, cursor.since(from))
}

/** Consumes a class escape such as `\d`, `\pL` or `\p{Greek}`; undefined if none comes next. */
export function escapedClass(cursor: PatternCursor, fold: boolean): Ranges | undefined {
  if (!cursor.sees('\\')) return undefined
  const letter = cursor.text.charAt(cursor.at + 1)
  if (letter === 'p' || letter === 'P') return unicodeClass(cursor, letter === 'P', fold)
  const ranges = perlClass(letter, fold)
  if (ranges !== undefined) cursor.at += 2
  return ranges
}

function unicodeClass(cursor: PatternCursor, upper: boolean, fold: boolean): Ranges | undefined {
  const from = cursor.at
  const name = propertyName(cursor)
  const inverted = name.startsWith('^')
  const ranges = property(inverted ? name.slice(1) : name) ?? refuse(BAD_RANGE, cursor.since(from))
  const all = fold ? folded(ranges) : ranges
  return upper !== inverted ? negate(all) : all
}

/** Consumes `\p` and the name after it, with or without braces. */
function propertyName(cursor: PatternCursor): string {
  const from = cursor.at
  cursor.at += 2
  const start = cursor.at
  if (cursor.rune() !== 0x7b) return cursor.since(start)
  const end = cursor.text.indexOf('}', start)
  if (end < 0) refuse(BAD_RANGE, cursor.text.slice(from))
  cursor.at = end + 1
  return cursor.text.slice(start + 1, end)
}

/** ASCII classes by name, as pairs of characters. */
const POSIX: Readonly<Record<string, string>> = {
  alnum: '09AZaz',
  alpha: 'AZaz',
  ascii: '\x00\x7f',
  blank: '\t\t  ',
  cntrl: '\x00\x1f\x7f\x7f',
  digit: '09',
  graph: '!~',
  lower: 'az',
  print: ' ~',
  punct: '!/:@[`{~',
  space: '\t\r  ',
  upper: 'AZ',
  word: '09AZ__az',
  xdigit: '09AFaf',
}

const PERL: Readonly<Record<string, string>> = { d: '09', s: '\t\n\f\r  ', w: '09AZ__az' }

/** The class `[:name:]`, negated by a leading `^`; undefined for an unknown name. */
function posixClass(name: string, fold: boolean): Ranges | undefined {
  const negated = name.startsWith('^')
  const key = negated ? name.slice(1) : name
  return Object.hasOwn(POSIX, key) ? toClass(POSIX[key], negated, fold) : undefined
}

/** The class `\d`, `\s` or `\w`, negated in upper case; undefined for any other letter. */
function perlClass(letter: string, fold: boolean): Ranges | undefined {
  const key = letter.toLowerCase()
  return Object.hasOwn(PERL, key) ? toClass(PERL[key], key !== letter, fold) : undefined
}

function toClass(pairs = '', negated: boolean, fold: boolean): Ranges {
  const ranges = [...pairs].map((char) => char.charCodeAt(0))
  const all = fold ? folded(ranges) : ranges
  return negated ? negate(all) : all
}
