import { ORDER } from '../conditions.ts'
import { evaluateConstant } from './cel/constant.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, not } from './cel/logic.ts'
import type { JsonType } from './field-types.ts'
import { isFilled } from './lists.ts'
import { translateMembership } from './membership.ts'
import { relateNumbers } from './scalars.ts'
import { isKyvernoAtLeast, type Scope } from './scope.ts'
import { allowForWildcards, equalsAsText, invert, type Strictness } from './strictness.ts'
import {
  areBoth,
  compareDurations,
  compareQuantities,
  fitsPattern,
  hasOwnWildcard,
  isAlwaysQuantity,
  isDecimal,
  isDuration,
  isQuantity,
} from './texts.ts'
import { throwUnknownType, throwUntranslatable } from './untranslatable.ts'
import {
  byType,
  compare,
  constant,
  getText,
  isNumber,
  printValue,
  relate,
  test,
  toVariable,
  type Value,
} from './values.ts'

/** An operand of one type. */
interface Typed {
  value: Value
  type: JsonType
}

/**
 * Applies one of Kyverno's operators. Every one is false for a key that is null, the negated ones
 * too. In a `deny`,
 *
 *     key: "{{ request.object.metadata.labels.tier || '' }}"
 *     operator: Equals
 *     value: gold*
 *
 * gives the validation
 *
 *     !object.metadata.?labels.?tier.orValue('').startsWith('gold')
 */
export function applyOperator(
  key: Value,
  operator: string,
  value: Value,
  scope: Scope,
  strictness: Strictness,
): Formula {
  if (/^(any|all)?(not)?in$/i.test(operator))
    return translateMembership(key, operator.toLowerCase(), value, strictness)
  // Kyverno needs the exact spelling of these operators, and ignores case for the others.
  const isOrder = /^(Greater|Less)Than(OrEquals)?$/.test(operator)
  const order = isOrder ? ORDER[operator.toLowerCase().replace(/s$/, '')] : undefined
  if (order === undefined && !/^(not)?equals?$/i.test(operator))
    throwUntranslatable(`the operator ${operator}`)
  const isNegated = /^not/i.test(operator)
  const ofEquality = isNegated ? invert(strictness) : strictness
  return byType(key, (ownKey, keyType) =>
    byType(value, (ownValue, valueType) => {
      if (keyType === 'null') return false
      const areTexts = [ownKey, ownValue].every(
        (each) => each.kind === 'data' && each.type.types.join() === 'string',
      )
      const asText = areTexts && !order ? equalsAsText(ownKey, ownValue, ofEquality) : undefined
      if (asText !== undefined) return isNegated ? not(asText) : asText
      // The CEL that compares two strings of the request repeats each of them many times, so they
      // become variables.
      const [a, b] = [
        { value: areTexts ? toVariable(ownKey) : ownKey, type: keyType },
        { value: areTexts ? toVariable(ownValue) : ownValue, type: valueType },
      ]
      if (order !== undefined) return isInOrder(a, order, b)
      return isNegated ? differs(a, b, scope, ofEquality) : equals(a, b, ofEquality)
    }),
  )
}

/** In a condition, `0` is no duration. */
function hasUnit(text: Value): Formula {
  const is = isDuration(text)
  return is && and(is, compare(text, '!=', constant('0')))
}

/** Compares as durations if one is a duration and the other is too, or a number of seconds. */
function asDurations(a: Typed, operator: string, b: Typed, otherwise: () => Formula): Formula {
  const [text, other] = a.type === 'string' ? [a, b] : [b, a]
  if (text.type !== 'string') return otherwise()
  if (other.type === 'string') {
    // Two quantities compare the same way if read as durations, so that branch is left out.
    const areAmounts = isAlwaysQuantity(a.value) && isAlwaysQuantity(b.value)
    const are = !areAmounts && areBoth(hasUnit, a.value, b.value)
    return branch(are, () => compareDurations(a.value, operator, b.value), otherwise)
  }
  const toDuration = (each: Typed) => (cel: string) =>
    each === text ? `duration(string(${cel}))` : `duration(string(int(dyn(${cel}))) + 's')`
  const write = (x: string, y: string) => `${toDuration(a)(x)} ${operator} ${toDuration(b)(y)}`
  const is = isNumber(other.type) && hasUnit(text.value)
  return branch(is, () => relate(a.value, b.value, write), otherwise)
}

function equals(key: Typed, value: Typed, strictness: Strictness): Formula {
  const [a, b] = [key.value, value.value]
  if (key.type === 'string')
    return asDurations(
      key,
      '==',
      value,
      () => value.type === 'string' && equalsText(a, b, strictness),
    )
  if (isNumber(key.type)) {
    if (value.type !== 'string') return isNumber(value.type) && relateNumbers(a, '==', b)
    const text =
      getText(b) ?? throwUnknownType('comparing a number with a variable that may be a string')
    if (/^[-+]?\d{1,15}$/.test(text)) return relateNumbers(a, '==', constant(Number(text)))
    // Kyverno may hold the number as an integer or a float, and only a float equals a decimal text.
    return isDecimal(b) === true && throwUntranslatable(`comparing a number with the text ${text}`)
  }
  if (key.type !== value.type) return false
  const isEmpty = (each: Value) => each.kind === 'constant' && printValue(each) === '[]'
  if (isEmpty(a) || isEmpty(b)) return not(isFilled(isEmpty(a) ? b : a))
  // Kyverno compares the items with their Go types, so the request's 2 differs from the rule's 2.
  const [written, ...others] = [a, b].filter((each) => each.kind === 'constant')
  if (written && others.length === 0 && hasWholeNumber(written.value))
    throwUntranslatable('comparing with a list or an object that has a whole number')
  return compare(a, '==', b)
}

function hasWholeNumber(value: unknown): boolean {
  return typeof value === 'object' && value !== null
    ? Object.values(value).some(hasWholeNumber)
    : typeof value === 'bigint' || Number.isInteger(value)
}

/** A key that is a quantity equals only a quantity, and fits no wildcard. */
function equalsText(key: Value, value: Value, strictness: Strictness): Formula {
  const fits = () => allowForWildcards(fitsPattern(key, value), [value], strictness)
  const isValueQuantity = isQuantity(value)
  if (isValueQuantity === false && !mayFitQuantity(value)) return fits()
  return branch(
    isQuantity(key),
    () => branch(isValueQuantity, () => compareQuantities(key, '==', value), false),
    () => isValueQuantity !== true && fits(),
  )
}

function mayFitQuantity(pattern: Value): boolean {
  const isFreeText = pattern.kind === 'data' && pattern.type.form === undefined
  const parts = (pattern.kind === 'data' && pattern.parts) || [pattern]
  const written = parts.map((part) => getText(part) ?? '').join('')
  return (isFreeText || hasOwnWildcard(pattern)) && /^[-+.\deEinumkKMGTP*?]*$/.test(written)
}

function differs(key: Typed, value: Typed, scope: Scope, ofEquality: Strictness): Formula {
  const [a, b] = [key.value, value.value]
  if (key.type === 'int' && value.type === 'double')
    throwUnknownType('NotEquals between a whole number and a decimal')
  const result = not(equals(key, value, ofEquality))
  if (key.type !== 'string' || value.type !== 'string' || getText(b) === '') return result
  const areDurations = areBoth(hasUnit, a, b)
  const isMixed = and(
    isQuantity(a),
    not(isQuantity(b)),
    compare(b, '!=', constant('')),
    isAlwaysQuantity(a) && isAlwaysQuantity(b) ? true : not(areDurations),
  )
  if (isMixed === false) return result
  const before = 'treats NotEquals as false if the field holds a number in a string, such as "10"'
  if (isKyvernoAtLeast(scope, 19, before)) return result
  ofEquality.note(
    `before 1.19, Kyverno ${before}; the migrated policy uses isQuantity to do the same`,
  )
  return and(not(isMixed), result)
}

function isInOrder(key: Typed, operator: string, value: Typed): Formula {
  const [a, b] = [key.value, value.value]
  const isComparable = ({ type }: Typed) => type === 'string' || isNumber(type)
  if (!isComparable(key) || !isComparable(value)) return false
  if (isNumber(key.type) && isNumber(value.type)) return relateNumbers(a, operator, b)
  const isText = (each: Typed) => each.type === 'string'
  const areQuantities = isText(key) && isText(value) && areBoth(isQuantity, a, b)
  if (areQuantities === true) return compareQuantities(a, operator, b)
  if (isText(value) && b.kind !== 'constant')
    return throwUnknownType(`${operator} with a value that is a variable and may be a string`)
  const number = toNumber(value)
  // Kyverno truncates a number to whole seconds when it compares it with a duration.
  const isSeconds = isText(value) && hasUnit(b) === true
  if (!isText(key)) {
    if (number === undefined) return false
    const isTruncated = key.type === 'double' && isSeconds
    return isTruncated
      ? relate(a, number, (x, y) => `dyn(int(${x})) ${operator} ${y}`)
      : relateNumbers(a, operator, number)
  }
  const asNumbers = (limit: Value) =>
    relate(
      a,
      limit,
      (x, y) => `${isSeconds ? `dyn(int(double(${x})))` : `double(${x})`} ${operator} ${y}`,
    )
  const asRest = () =>
    // Every decimal is also a quantity, so a decimal key was already compared as a quantity.
    number === undefined || (isText(value) && isQuantity(b) === true)
      ? isText(value) && asVersions(a, operator, b)
      : branch(isDecimal(a), () => asNumbers(number), false)
  return asDurations(key, operator, value, () =>
    branch(areQuantities, () => compareQuantities(a, operator, b), asRest),
  )
}

/** Returns a number unchanged, and converts a constant string to a number or to seconds. */
function toNumber({ value, type }: Typed): Value | undefined {
  if (type !== 'string') return value
  if (hasUnit(value) !== true)
    return isDecimal(value) === true ? constant(Number(getText(value))) : undefined
  return constant(
    Number(evaluateConstant(`duration(${printValue(value)}).getMilliseconds()`)) / 1000,
  )
}

function asVersions(a: Value, operator: string, b: Value): Formula {
  const isVersion = (text: Value) => test(text, (cel) => `isSemver(${cel})`)
  const write = (x: string, y: string) => `semver(${x}).compareTo(semver(${y})) ${operator} 0`
  return branch(areBoth(isVersion, a, b), () => relate(a, b, write), false)
}
