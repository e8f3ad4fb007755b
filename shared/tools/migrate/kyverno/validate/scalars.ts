import { parseQuantity, Quantity } from '#shared/cel/library/quantity.ts'
import { hasWildcard } from '../../wildcards.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, isSame, not, or } from './cel/logic.ts'
import { type JsonType, NAME } from './field-types.ts'
import { equalsAsText, type Strictness } from './strictness.ts'
import {
  areBoth,
  compareDurations,
  compareQuantities,
  fitsPattern,
  isAlwaysQuantity,
  isDecimal,
  isDuration,
  isQuantity,
  matchesRegex,
} from './texts.ts'
import { throwUnknownType, throwUntranslatable } from './untranslatable.ts'
import {
  byBoolean,
  byType,
  compare,
  constant,
  type Data,
  derive,
  getText,
  isNumber,
  listTypes,
  relate,
  type Value,
} from './values.ts'

/** A leaf of a pattern: a value, and the operator that stood before it if it is a variable. */
export interface Leaf {
  operator?: string
  pattern: Value
  /** Kyverno reads every number of an `anyPattern` as a decimal. */
  isDecimal?: boolean
  /**
   * True in a `foreach` element, where Kyverno may hold a whole number as an integer or a float.
   */
  isInElement?: boolean
  /** Set where a mismatch can only lead to a denial, so a stricter comparison is safe. */
  strictness?: Strictness | undefined
}

export const RANGE = /^([-+]?\d+(?:\.\d+)?[A-Za-z]*)(!?)-([-+]?\d+(?:\.\d+)?[A-Za-z]*)$/

/**
 * Returns a formula that is true if a scalar matches a leaf of a pattern. For a Service's port,
 *
 *     port: 1024-49151 | 443
 *
 * is written as
 *
 *     (port.port >= 1024 && port.port <= 49151) || port.port == 443
 */
export function matchesLeaf(value: Value, leaf: Leaf): Formula {
  return byType(leaf.pattern, (pattern, patternType) =>
    byType(value, (own, type) => {
      if (patternType === 'list' || patternType === 'map')
        return throwUnknownType('a variable in a pattern that may be a list or a map')
      if (type === 'list' || type === 'map') return false
      if (patternType !== 'string') return equalsLiteral(own, type, { ...leaf, pattern })
      const text = getText(pattern)
      if (text !== undefined) {
        const matches = (as: JsonType) => matchesText(own, as, `${leaf.operator ?? ''}${text}`)
        if (type === 'int' && leaf.isInElement && !isSame(matches('int'), matches('double')))
          throwUntranslatable(`matching ${text} with a number in a foreach`)
        return matches(type)
      }
      if (pattern.kind === 'data' && mayHaveOperators(pattern))
        return throwUntranslatable('a variable in a pattern whose value may have operators')
      return (
        matchesName(own, type, { ...leaf, pattern }) ??
        compareWith(own, type, leaf.operator ?? '', pattern)
      )
    }),
  )
}

/**
 * Compares a value as plain text with a variable that holds a name. Returns undefined if Kyverno's
 * full comparison is needed.
 */
function matchesName(value: Value, type: JsonType, { pattern, operator, strictness }: Leaf) {
  if (operator || strictness === undefined) return undefined
  if (type === 'bool' || isAlwaysQuantity(pattern)) return undefined
  // Kyverno reads a missing value as 0, which only a name such as `0` equals.
  if (type === 'null') return false
  return equalsAsText(type === 'string' ? value : numberToText(value), pattern, strictness)
}

/**
 * True if a variable could put pattern operators, such as `|` or `!`, into the text. A name cannot,
 * alone or within a text whose only special character is a final `*`.
 */
function mayHaveOperators({ type, parts }: Data): boolean {
  if (type.form !== undefined || parts === undefined) return type.form === undefined
  // In the outline, `a` replaces a name, and `|` replaces a value that may contain anything.
  const outline = parts.map(
    (each) => getText(each) ?? (each.kind === 'data' && each.type.form ? 'a' : '|'),
  )
  return !/^[^|&!<>\s*?]*\*$/.test(outline.join(''))
}

const ZEROS: Partial<Record<JsonType, unknown>> = { string: '', int: 0, double: 0, bool: false }

function equalsLiteral(value: Value, type: JsonType, leaf: Leaf): Formula {
  const { pattern } = leaf
  const [patternType = 'null'] = listTypes(pattern)
  if (patternType === 'null') return type === 'null' || compare(value, '==', constant(ZEROS[type]))
  if (patternType === 'bool') return type === 'bool' && compare(value, '==', pattern)
  if (isNumber(type)) return relateNumbers(value, '==', pattern)
  if (type !== 'string') return false
  if (pattern.kind !== 'constant')
    return throwUnknownType('comparing a string with a numeric variable')
  const [, sign, digits] = /^(-?)(\d+)$/.exec(String(pattern.value)) ?? []
  if (digits !== undefined && !leaf.isDecimal)
    return matchesRegex(value, `^${sign || (digits === '0' ? '[-+]?' : '[+]?')}0*${digits}$`)
  return branch(
    isDecimal(value),
    () => relate(value, pattern, (a, b) => `double(${a}) == double(${b})`),
    false,
  )
}

/** CEL compares an int with a double only if their types are not known. */
export function relateNumbers(a: Value, operator: string, b: Value): Formula {
  if (a.kind === 'data' && a.isPositive && b.kind === 'constant') {
    const isAlikeForAll = Number(b.value) < 1 || (b.value === 1 && ['<', '>='].includes(operator))
    if (isAlikeForAll) return relateNumbers(constant(1), operator, b)
  }
  const isMixed =
    [a, b]
      .map((each) => listTypes(each).join())
      .sort()
      .join() === 'double,int'
  const isFraction = (each: Value) => each.kind === 'constant' && !Number.isInteger(each.value)
  if (isMixed && /^[=!]=$/.test(operator) && [a, b].some(isFraction)) return operator === '!='
  if (a.kind !== 'constant' || b.kind !== 'constant') return compare(a, operator, b)
  return relate(a, b, (x, y) => `dyn(${x}) ${operator} ${y}`)
}

function matchesText(value: Value, type: JsonType, pattern: string): Formula {
  const split = (text: string, at: string) =>
    text.split(at).map((part) => part.replaceAll(/^ +| +$/g, ''))
  const compareText = (operator: string, text: string) =>
    compareWith(value, type, operator, constant(text.trim()))
  const matchesPart = (part: string) => {
    const [, from, isOutside, to = ''] = RANGE.exec(part) ?? []
    if (from !== undefined) {
      return isOutside
        ? or(compareText('<', from), compareText('>', to))
        : and(compareText('>=', from), compareText('<=', to))
    }
    const [operator = ''] = (part.length > 1 && /^([<>]=?|!)/.exec(part)) || []
    return compareText(operator, part.slice(operator.length))
  }
  return or(...split(pattern, '|').map((each) => and(...split(each, '&').map(matchesPart))))
}

/** Kyverno compares as durations, or else as quantities, or else as texts with wildcards. */
function compareWith(value: Value, type: JsonType, written: string, operand: Value): Formula {
  const operator = { '': '==', '!': '!=' }[written] ?? written
  const ifFits = (fits: () => Formula) =>
    operator === '==' ? fits() : operator === '!=' && not(fits())
  if (type === 'bool')
    return ifFits(() => byBoolean(value, (each) => fitsPattern(constant(String(each)), operand)))
  const asAmounts = (text: Value, otherwise: () => Formula) =>
    branch(
      // Two quantities compare the same way if read as durations, so that branch is left out.
      !(isAlwaysQuantity(text) && isAlwaysQuantity(operand)) && areBoth(isDuration, text, operand),
      () => compareDurations(text, operator, operand),
      () =>
        branch(
          areBoth(isQuantity, text, operand),
          () => compareQuantities(text, operator, operand),
          otherwise,
        ),
    )
  if (type === 'null') return asAmounts(constant('0'), () => false)
  const text = getText(operand)
  if (type === 'string' || text === undefined) {
    const own = type === 'string' ? value : numberToText(value)
    return asAmounts(own, () => ifFits(() => fitsPattern(own, operand)))
  }
  const quantity = parseQuantity(text)
  if (quantity instanceof Quantity)
    return relateNumbers(value, operator, constant(Number(`${quantity.value}e${quantity.scale}`)))
  const asText = () => ifFits(() => fitsNumber(value, type, text))
  if (type === 'double' || isDuration(operand) !== true) return asText()
  const isZero = relateNumbers(value, '==', constant(0))
  return branch(isZero, () => compareDurations(constant('0'), operator, operand), asText)
}

function fitsNumber(number: Value, type: JsonType, pattern: string): Formula {
  if (!hasWildcard(pattern) || /[^-+\d.E*?]/.test(pattern)) return false
  if (/^\**(\?\*+|\*\??)$/.test(pattern)) return true
  // Kyverno writes 1.5 as 1.5E+00.
  if (type === 'double')
    return throwUnknownType(`matching ${pattern} with a number that may be a decimal`)
  return fitsPattern(numberToText(number), constant(pattern))
}

export function numberToText(number: Value): Value {
  if (number.kind === 'constant') return constant(String(number.value))
  // Kyverno's CLI makes a double of every number, whatever type CEL expects.
  return number.kind === 'data' ? derive(number, NAME, (cel) => `string(dyn(${cel}))`) : number
}
