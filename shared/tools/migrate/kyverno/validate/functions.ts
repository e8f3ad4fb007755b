import { evaluateConstant } from './cel/constant.ts'
import type { Formula } from './cel/formula.ts'
import { branch } from './cel/logic.ts'
import { type FieldType, type JsonType, listOf, TEXT } from './field-types.ts'
import { countItems, fromItems, hasListName, isFilled, some, someEntry } from './lists.ts'
import { numberToText, relateNumbers } from './scalars.ts'
import { asString, fitsPattern, matchesRegex } from './texts.ts'
import { throwUnknownType, throwUntranslatable } from './untranslatable.ts'
import {
  byBoolean,
  byType,
  compare,
  constant,
  derive,
  expectType,
  getText,
  hasType,
  ifExpected,
  ifType,
  isField,
  isNumber,
  listTypes,
  narrow,
  printValue,
  relate,
  test,
  type Use,
  unlessNull,
  useAsBoolean,
  type Value,
} from './values.ts'

/** One of JMESPath's functions. An argument of another type than it takes is an error. */
type Translation = (given: readonly [Value, Value], use: Use, error: Formula) => Formula

/** The supported JMESPath functions, keyed by name and number of arguments. */
const FUNCTIONS: Readonly<Record<string, Translation>> = {
  'length/1': ([value], use, error) => {
    const types = ['string', 'list', 'map'] as const
    expectType(value, ...types.filter((type) => type !== 'string' || !hasListName(value)))
    return branch(hasType(value, ...types), () => countItems(narrow(value, ...types), use), error)
  },
  'keys/1': ([value], use, error) => ifExpected(value, 'map', (map) => use(listKeys(map)), error),
  'values/1': ([value], use, error) =>
    ifExpected(value, 'map', (map) => use(listValues(map)), error),
  'contains/2': ([within, part], use, error) => {
    if (!hasListName(within)) expectType(within, 'string')
    return byType(within, (own, type) => {
      if (type === 'list')
        return useAsBoolean(
          some(own, (item) => isEqual(item, part)),
          use,
        )
      if (type !== 'string') return error
      const has = (text: Value) => relate(asString(own), text, (a, b) => `${a}.contains(${b})`)
      return useAsBoolean(ifType(part, 'string', has, false), use)
    })
  },
  'starts_with/2': withStrings((a, b, use) => useAsBoolean(callMethod(a, 'startsWith', b), use)),
  'ends_with/2': withStrings((a, b, use) => useAsBoolean(callMethod(a, 'endsWith', b), use)),
  'split/2': withStrings((text, at, use) => {
    const separator =
      getText(at) || throwUntranslatable('split() with a separator that is a variable or empty')
    return use(
      compute(text, listOf(TEXT), (cel) => `${cel}.split(${printValue(constant(separator))})`),
    )
  }),
  'to_upper/1': changeCase('upperAscii'),
  'to_lower/1': changeCase('lowerAscii'),
  'regex_match/2': matchText((text, regex) => {
    if (evaluateConstant(`''.matches(${printValue(constant(regex))})`) === undefined)
      throwUntranslatable(`the invalid regular expression ${regex}`)
    return matchesRegex(text, regex)
  }),
  'pattern_match/2': matchText((text, pattern) => fitsPattern(text, constant(pattern))),
  'to_array/1': ([value], use) =>
    byType(value, (own, type) => use(type === 'list' ? own : fromItems([own]))),
  'to_string/1': ([value], use) => useAsText(value, use),
  'not_null/2': ([first, second], use) => unlessNull(first, use, () => use(second)),
  // The result can only be searched, not indexed, so it need not really be sorted.
  'sort/1': ([value], use, error) =>
    ifExpected(
      value,
      'list',
      (list) => {
        if (some(list, (item) => listTypes(item).join() !== 'string') !== false)
          throwUnknownType('sort() on items that may not be strings')
        return use({ kind: 'sequence', some: (holds) => some(list, holds) })
      },
      error,
    ),
}

export function callFunction(name: string, given: readonly Value[], use: Use, error: Formula) {
  const [first = constant(null), second = constant(null)] = given
  const translate =
    FUNCTIONS[`${name}/${given.length}`] ?? throwUntranslatable(`JMESPath's ${name}()`)
  return translate([first, second], use, error)
}

function listKeys(map: Value): Value {
  const toCounted = () => (map.kind === 'data' ? map : undefined)
  return { kind: 'sequence', some: (holds) => someEntry(map, (key) => holds(key)), toCounted }
}

function listValues(map: Value): Value {
  return { kind: 'sequence', some: (holds) => someEntry(map, (_, value) => holds(value)) }
}

function callMethod(text: Value, method: string, argument: Value): Formula {
  return relate(asString(text), argument, (a, b) => `${a}.${method}(${b})`)
}

function compute(text: Value, type: FieldType, write: (cel: string) => string): Value {
  const own = asString(text)
  return own.kind === 'data'
    ? derive(own, type, write)
    : constant(evaluateConstant(write(printValue(own))))
}

function withStrings(translate: (a: Value, b: Value, use: Use) => Formula): Translation {
  return ([first, second], use, error) =>
    ifExpected(
      first,
      'string',
      (a) => ifType(second, 'string', (b) => translate(a, b, use), error),
      error,
    )
}

function changeCase(method: string): Translation {
  const change = (text: Value) => {
    const form = text.kind === 'data' && text.type.form ? 'name' : undefined
    return compute(text, { ...TEXT, form }, (cel) => `${cel}.${method}()`)
  }
  return ([value], use, error) => ifExpected(value, 'string', (text) => use(change(text)), error)
}

/**
 * Translates a function that matches a value against a pattern. Numbers are not translated, because
 * Kyverno rounds or rejects a number depending on its Go type.
 */
function matchText(matches: (text: Value, pattern: string) => Formula): Translation {
  return ([pattern, value], use, error) => {
    const written = getText(pattern) ?? throwUntranslatable('a pattern that is a variable')
    return byType(value, (own, type) => {
      if (isNumber(type)) return throwUnknownType('matching a value that may be a number')
      return type === 'string' ? useAsBoolean(matches(own, written), use) : error
    })
  }
}

/** Calls `use` with the value as a string: a string unchanged, and anything else as JSON. */
export function useAsText(value: Value, use: Use): Formula {
  // CEL's `string` takes both types of an IntOrString.
  if (value.kind === 'data' && value.type.types.join() === 'string,int')
    return use(derive(value, { ...TEXT, form: value.type.form }, (cel) => `string(${cel})`))
  return byType(value, (own, type) => useAsJson(own, type, use))
}

function useAsJson(value: Value, type: JsonType, use: Use): Formula {
  if (type === 'string') return use(asString(value))
  if (type === 'null') return use(constant('null'))
  if (type === 'bool') return byBoolean(value, (each) => use(constant(String(each))))
  if (type === 'int') return use(numberToText(value))
  return throwUnknownType('a value that may be a list, a map or a decimal inside a string')
}

/** JMESPath's `==`. */
export function isEqual(a: Value, b: Value): Formula {
  return byType(a, (left, leftType) =>
    byType(b, (right, rightType) => {
      if (isNumber(leftType) && isNumber(rightType)) {
        // Kyverno may hold a field's number as an integer or as a float, and never finds those
        // equal.
        if (isField(left) !== isField(right))
          throwUntranslatable('comparing a field with a number in JMESPath')
        return relateNumbers(left, '==', right)
      }
      return leftType === rightType && (leftType === 'null' || compare(left, '==', right))
    }),
  )
}

/** The values that JMESPath treats as false, apart from null. */
export const EMPTY: Partial<Record<JsonType, unknown>> = {
  string: '',
  bool: false,
  list: [],
  map: {},
}

export function isTruthy(value: Value): Formula {
  return byType(value, (own, type) => {
    if (type === 'list') return isFilled(own)
    if (type === 'map') return test(own, (cel) => `${cel}.size() != 0`)
    if (type === 'bool') return compare(own, '==', constant(true))
    return type === 'string' ? compare(own, '!=', constant('')) : type !== 'null'
  })
}
