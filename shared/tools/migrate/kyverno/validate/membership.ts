import { tryParseJson } from '../../../../json/try-parse.ts'
import { hasWildcard } from '../../wildcards.ts'
import { toLiteral } from './cel/constant.ts'
import type { Formula } from './cel/formula.ts'
import { not, or } from './cel/logic.ts'
import type { JsonType } from './field-types.ts'
import { every, fromItems, some } from './lists.ts'
import { matchesLeaf, numberToText, RANGE, relateNumbers } from './scalars.ts'
import { allowForWildcards, invert, isListed, type Strictness } from './strictness.ts'
import { asString, fitsPattern, hasOwnWildcard } from './texts.ts'
import { throwUnknownType, throwUntranslatable } from './untranslatable.ts'
import {
  byBoolean,
  byType,
  compare,
  constant,
  getText,
  isNumber,
  listTypes,
  type Value,
} from './values.ts'

/**
 * Translates `AnyIn`, `AllIn`, `AnyNotIn`, `AllNotIn` and the older `In` and `NotIn`, which are given
 * in lower case. In the `deny` of a Service,
 *
 *     key: "{{ request.object.spec.ports[].port }}"
 *     operator: AnyNotIn
 *     value: [80, 443]
 *
 * gives the validation
 *
 *     object.spec.?ports.orValue([]).all(port, port.port in [80, 443])
 */
export function translateMembership(
  key: Value,
  operator: string,
  value: Value,
  ofResult: Strictness,
): Formula {
  const strictness = operator.includes('not') ? invert(ofResult) : ofResult
  return byType(key, (ownKey, keyType) =>
    byType(value, (ownValue, valueType) => {
      if ([keyType, valueType].some((type) => type === 'null' || type === 'map')) return false
      const text =
        valueType === 'string'
          ? (getText(ownValue) ??
            throwUnknownType('a value of In that is a variable and may be a string'))
          : undefined
      if (keyType === 'list') return areAmong(ownKey, operator, ownValue, text, strictness)
      if (text !== undefined) return isInText(ownKey, keyType, operator, text)
      if (valueType !== 'list') return false
      const isIn = fitsSome(ownKey, ownValue, strictness)
      return operator.includes('not') ? not(isIn) : isIn
    }),
  )
}

/**
 * Parses a string value as Kyverno does: a JSON list of strings gives its items, and text that is
 * not JSON gives itself. Returns undefined for other JSON, for which every operator is false.
 */
function parseMembers(text: string): string[] | undefined {
  const json = tryParseJson(text)
  if (json === undefined) return [text]
  if (json === null) return throwUntranslatable('the string "null" as a value')
  return Array.isArray(json) && json.every((each) => typeof each === 'string') ? json : undefined
}

function isInRange(item: Value, range: string): Formula {
  return byType(
    item,
    (own, type) =>
      (type === 'string' || isNumber(type)) && matchesLeaf(own, { pattern: constant(range) }),
  )
}

function isRange(text: string): boolean {
  return RANGE.exec(text)?.[2] === ''
}

/** Tests a single key against a string value, which is a pattern, a range or a JSON list. */
function isInText(key: Value, type: JsonType, operator: string, text: string): Formula {
  const isOlder = !/^(any|all)/.test(operator)
  const parsed = parseMembers(text)
  const members = isOlder && parsed?.[0] === text ? undefined : parsed
  const asRange = !isOlder && isRange(text)
  const isMember = (member: string) => !hasWildcard(member) && fitsOne(key, type, member)
  if (members?.[0] !== text && members?.some(hasWildcard))
    throwUntranslatable('a wildcard in a list in JSON')
  const isIn = asRange
    ? isInRange(key, text)
    : or(fitsOne(key, type, text), ...(members ?? []).map(isMember))
  if (!operator.includes('not')) return isIn
  return members !== undefined && not(isIn)
}

/** Tests a key that is a list. `text` is the value if that is a string. */
function areAmong(
  keys: Value,
  operator: string,
  value: Value,
  text: string | undefined,
  strictness: Strictness,
): Formula {
  if (operator === 'in' || operator === 'notin') return areListed(keys, operator, value)
  if (text !== undefined && isRange(text)) {
    if (operator === 'anynotin') return some(keys, (key) => isInRange(key, text.replace('-', '!-')))
    const quantify = operator === 'allin' ? every : some
    const result = quantify(keys, (key) => isInRange(key, text))
    return operator === 'allnotin' ? not(result) : result
  }
  const isList = listTypes(value).join() === 'list'
  if (text === undefined && !isList && operator.startsWith('all')) return false
  const members =
    text === undefined
      ? isList
        ? value
        : fromItems([value])
      : constant(
          parseMembers(text) ?? throwUntranslatable(`comparing a list with the text ${text}`),
        )
  if (operator === 'allin' || operator === 'anynotin') {
    const areAll = every(keys, (key) => fitsSome(key, members, strictness))
    return operator === 'allin' ? areAll : not(areAll)
  }
  const [outer, inner] = keys.kind === 'constant' ? [members, keys] : [keys, members]
  const isAny = some(outer, (each) => fitsSome(each, inner, strictness))
  return operator === 'anyin' ? isAny : not(isAny)
}

/** Translates `In` and `NotIn` for two lists, whose strings they compare without wildcards. */
function areListed(keys: Value, operator: string, value: Value): Formula {
  const hasOnlyStrings = (list: Value) =>
    listTypes(list).join() === 'list' &&
    some(list, (item) => listTypes(item).join() !== 'string') === false
  if (!hasOnlyStrings(keys) || !hasOnlyStrings(value))
    throwUnknownType('In or NotIn on a key that may be a list of values other than strings')
  const areAll = every(keys, (key) => some(value, (each) => compare(key, '==', each)))
  return operator === 'in' ? areAll : not(areAll)
}

/** The item fits a member, or a member fits the item: Kyverno reads wildcards in both. */
function fitsSome(item: Value, members: Value, strictness: Strictness): Formula {
  if (members.kind === 'constant' && Array.isArray(members.value))
    return fitsTexts(item, members.value.map(toText), strictness)
  if (item.kind === 'constant')
    return some(members, (each) => fitsTexts(each, [toText(item.value)], strictness))
  const asText = (value: Value, use: (text: Value) => Formula) =>
    byType(value, (own, type) => {
      if (type !== 'string' && type !== 'int')
        throwUnknownType('comparing two variables that may have values other than strings')
      return use(type === 'int' ? numberToText(own) : own)
    })
  const fitsEitherWay = (a: Value, b: Value) =>
    allowForWildcards(
      or(fitsPattern(a, b), hasOwnWildcard(a) && fitsPattern(b, a)),
      [a, b],
      strictness,
    )
  return some(members, (member) =>
    member.kind === 'constant'
      ? fitsTexts(item, [toText(member.value)], strictness)
      : asText(item, (a) => asText(member, (b) => fitsEitherWay(a, b))),
  )
}

function toText(json: unknown): string {
  if (json === null) return '<nil>'
  // Go prints a large number as 1e+06 or as 1000000, depending on its type inside Kyverno.
  if (typeof json === 'object' || (typeof json !== 'string' && Math.abs(Number(json)) >= 1e6))
    throwUntranslatable(`${toLiteral(json)} as a member of a list`)
  return String(json)
}

function fitsTexts(item: Value, texts: readonly string[], strictness: Strictness): Formula {
  if (item.kind === 'constant') {
    const own = constant(toText(item.value))
    return or(
      ...texts.map(constant).flatMap((each) => [fitsPattern(own, each), fitsPattern(each, own)]),
    )
  }
  return byType(item, (own, type) => {
    if (own.kind === 'constant') return fitsTexts(own, texts, strictness)
    if (type === 'string') return isListed(asString(own), texts, strictness)
    return or(...texts.map((each) => fitsOne(own, type, each)))
  })
}

/** The item, as Go prints it, fits the pattern. */
function fitsOne(item: Value, type: JsonType, pattern: string): Formula {
  const fits = (text: Value) => fitsPattern(text, constant(pattern))
  if (type === 'string') return fits(hasWildcard(pattern) ? item : asString(item))
  if (type === 'bool') return byBoolean(item, (each) => fits(constant(String(each))))
  if (/^\**(\?\*+|\*\??)$/.test(pattern)) return true
  if (isNumber(type)) {
    if (hasWildcard(pattern)) return !/[^-+\d.e*?]/.test(pattern) && fits(numberToText(item))
    const number = Number(pattern)
    return String(number) === pattern && relateNumbers(item, '==', constant(Number(toText(number))))
  }
  const mayFit = /^(map\[|\[|m?a?p?[*?])/.test(pattern) && /[\]*?]$/.test(pattern)
  return mayFit && throwUnknownType(`matching ${pattern} with an item that may be a list or a map`)
}
