import { quoted } from '../../expression.ts'
import { asRegex, hasWildcard } from '../../wildcards.ts'
import type { Formula } from './cel/formula.ts'
import { and } from './cel/logic.ts'
import { TEXT } from './field-types.ts'
import { compare, constant, derive, getText, relate, test, type Value } from './values.ts'

// Tests of strings as Kyverno makes them. Every value in this file is a string.

/** Go's durations. `0` needs no unit. */
const DURATION = '^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)([nuµμm]?s|[mh]))+)$'
const DECIMAL = '^[-+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([eE][-+]?[0-9]{1,2})?$'

function getForm(text: Value) {
  if (text.kind !== 'data') return undefined
  return text.start === undefined ? text.type.form : 'word'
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

/** A manifest may have a number for a quantity, of which the API server makes a string. */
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

/** Both are of one kind, such as durations. The second is asked first, being mostly a constant. */
export function areBoth(is: (text: Value) => Formula, a: Value, b: Value): Formula {
  const second = is(b)
  return second && and(is(a), second)
}

export function mayHaveWildcard(text: Value): boolean {
  if (text.kind === 'data') return text.start !== undefined || text.type.form === undefined
  return hasWildcard(getText(text) ?? '')
}

/** The part of `toRegex` by which a policy that has one is recognized. */
export const AS_WILDCARDS = String.raw`.replace('*', r'\E.*\Q').replace('?', r'\E.\Q')`

/** CEL for the regular expression of a pattern with wildcards that is itself CEL. */
export function toRegex(pattern: string): string {
  return String.raw`
  r'(?s)^\Q' + ${pattern}.replace(r'\E', r'\E\\E\Q')
    ${AS_WILDCARDS} + r'\E$'`
}

/** The text fits a pattern in which `*` is any text and `?` any one character. */
export function fitsPattern(text: Value, pattern: Value): Formula {
  if (!mayHaveWildcard(pattern)) return compare(text, '==', pattern)
  const subject = asString(text)
  if (pattern.kind === 'data' && pattern.start !== undefined)
    return test(subject, (cel) => `${cel}.startsWith(${pattern.start})`)
  const written = getText(pattern)?.replaceAll(/\*+/g, '*')
  if (written === undefined)
    return relate(subject, pattern, (a, b) => `${a}.matches(${toRegex(b)})`)
  if (written === '*') return true
  if (/^(\*\?\*?|\?\*)$/.test(written)) return compare(text, '!=', constant(''))
  const [, before, middle, after] = /^(\*?)([^*?]+)(\*?)$/.exec(written) ?? []
  if (middle === undefined)
    return matchesRegex(text, `${getForm(text) ? '' : '(?s)'}${asRegex(written)}`)
  const method = before && after ? 'contains' : before ? 'endsWith' : 'startsWith'
  return test(subject, (cel) => `${cel}.${method}(${quoted(middle)})`)
}
