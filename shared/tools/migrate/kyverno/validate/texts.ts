import { quoted } from '../../expression.ts'
import { asRegex, hasWildcard } from '../../wildcards.ts'
import type { Formula } from './cel/formula.ts'
import { and } from './cel/logic.ts'
import { TEXT } from './field-types.ts'
import {
  compare,
  constant,
  derive,
  getText,
  printValue,
  relate,
  test,
  type Value,
} from './values.ts'

// This file translates Kyverno's string comparisons. Every `Value` in it is a string.

/** Go's durations. `0` needs no unit. */
const DURATION = '^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)([nuµμm]?s|[mh]))+)$'
const DECIMAL = '^[-+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([eE][-+]?[0-9]{1,2})?$'

function getForm(text: Value) {
  if (text.kind !== 'data') return undefined
  return hasOwnWildcard(text) ? 'word' : text.type.form
}

export function isDuration(text: Value): Formula {
  return getForm(text) !== 'word' && matchesNamed(text, 'durationFormat', DURATION)
}

export function isDecimal(text: Value): Formula {
  return getForm(text) !== 'word' && matchesNamed(text, 'numberFormat', DECIMAL)
}

function matchesNamed(text: Value, name: string, regex: string): Formula {
  const cel = text.kind === 'data' ? text.names.defineShared(name, quoted(regex)) : quoted(regex)
  return test(asString(text), (subject) => `${subject}.matches(${cel})`)
}

export function isQuantity(text: Value): Formula {
  const form = getForm(text)
  return form === 'quantity' || (form !== 'word' && test(text, (cel) => `isQuantity(${cel})`))
}

export function isAlwaysQuantity(text: Value): boolean {
  return isQuantity(text) === true
}

/**
 * Wraps a quantity in `string()`. The API server stores a string, but a manifest may have a number.
 */
export function asString(text: Value): Value {
  const mayBeNumber = text.kind === 'data' && text.type.form === 'quantity'
  return mayBeNumber ? derive(text, { ...TEXT, form: 'name' }, (cel) => `string(${cel})`) : text
}

export function matchesRegex(text: Value, regex: string): Formula {
  return test(asString(text), (cel) => `${cel}.matches(${quoted(regex)})`)
}

export function compareDurations(a: Value, operator: string, b: Value): Formula {
  return relate(asString(a), asString(b), (x, y) => `duration(${x}) ${operator} duration(${y})`)
}

export function compareQuantities(a: Value, operator: string, b: Value): Formula {
  return relate(asString(a), asString(b), (x, y) =>
    operator.length === 2 && !/[<>]/.test(operator)
      ? `quantity(${x}) ${operator} quantity(${y})`
      : `quantity(${x}).compareTo(quantity(${y})) ${operator} 0`,
  )
}

/** True if both values satisfy `is`. `b` is tested first, because it is usually a constant. */
export function areBoth(is: (text: Value) => Formula, a: Value, b: Value): Formula {
  const second = is(b)
  return second && and(is(a), second)
}

/** True if the rule itself has written a wildcard into the string. */
export function hasOwnWildcard(text: Value): boolean {
  if (text.kind === 'data') return text.parts?.some(hasOwnWildcard) ?? false
  return hasWildcard(getText(text) ?? '')
}

/** The text fits a pattern. Where the rule has written them, `*` is any text and `?` any character. */
export function fitsPattern(text: Value, pattern: Value): Formula {
  if (!hasOwnWildcard(pattern)) return compare(text, '==', pattern)
  const parts = splitAtWildcards(pattern)
  // In the outline, `a` replaces each part that has no wildcard.
  const outline = parts.map((part) => (hasOwnWildcard(part) ? getText(part) : 'a')).join('')
  if (outline === '*') return true
  if (getText(text) === '' && parts.some((part) => (getText(part) ?? '*') !== '*')) return false
  if (/^(\*\?\*?|\?\*)$/.test(outline)) return compare(text, '!=', constant(''))
  const [, before, middle, after] = /^(\*?)(a+)(\*?)$/.exec(outline) ?? []
  const method = before && after ? 'contains' : before ? 'endsWith' : 'startsWith'
  const argument =
    middle === undefined
      ? printRegex(parts, getForm(text) ? '' : '(?s)')
      : parts
          .filter((part) => !hasOwnWildcard(part))
          .map(printValue)
          .join(' + ')
  const write = (cel: string) => `${cel}.${middle ? method : 'matches'}(${argument})`
  return relate(asString(text), pattern, write)
}

function splitAtWildcards(pattern: Value): Value[] {
  if (pattern.kind === 'data') return pattern.parts?.flatMap(splitAtWildcards) ?? [pattern]
  const written = (getText(pattern) ?? '').replaceAll(/\*+/g, '*')
  return written
    .split(/([*?])/)
    .filter(Boolean)
    .map(constant)
}

/** Prints the regular expression for a pattern. Its variables are quoted with `\Q` and `\E`. */
function printRegex(parts: readonly Value[], flags: string): string {
  const operands: string[] = []
  let regex = `${flags}^`
  for (const part of parts) {
    const written = getText(part)
    if (written !== undefined) {
      regex += asRegex(written).slice(1, -1)
      continue
    }
    const escaping = getForm(part) ? '' : String.raw`.replace(r'\E', r'\E\\E\Q')`
    operands.push(quoted(`${regex}\\Q`), `${printValue(part)}${escaping}`)
    regex = '\\E'
  }
  return [...operands, quoted(`${regex}$`)].join(' + ')
}
