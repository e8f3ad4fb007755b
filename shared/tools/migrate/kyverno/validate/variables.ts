import { isRecord } from '#shared/json.ts'
import { hasVariables } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { branch } from './cel/logic.ts'
import { parenthesize } from './cel/print.ts'
import { type FieldType, TEXT } from './field-types.ts'
import { useAsText } from './functions.ts'
import { type Context, type Next, orNull, parse, toValue, translateNode } from './jmespath.ts'
import { fromItems } from './lists.ts'
import { readBuiltIn } from './request.ts'
import type { Scope, Variable } from './scope.ts'
import type { ContextEntry } from './shapes.ts'
import { throwUntranslatable } from './untranslatable.ts'
import {
  constant,
  fromRoot,
  getText,
  printValue,
  type Use,
  unlessNull,
  type Value,
} from './values.ts'

/** Matches an innermost `{{ variable }}`, as Kyverno does. */
const VARIABLE = /\{\{((?:\{[^{}]*\}|[^{}])*)\}\}/

/**
 * Replaces the `{{ variables }}` in a value of a rule, and calls `use` with the result. A missing
 * variable gives `error`.
 */
export function substitute(written: unknown, scope: Scope, use: Use, error: Formula): Formula {
  if (!hasVariables(written)) return use(constant(written ?? null))
  if (Array.isArray(written)) {
    const read = (item: unknown, then: Use) => substitute(item, scope, then, error)
    return useAll(written, read, (items) => use(fromItems(items)))
  }
  if (isRecord(written)) return throwUntranslatable('a variable within a map')
  const parts = splitVariables(String(written))
  const read = (part: Part, then: Use) =>
    'text' in part
      ? then(constant(part.text))
      : query(part.expression, scope, {
          value: (input) => then(toValue(input)),
          missing: () => error,
          error,
        })
  const [only, ...more] = parts
  if (only !== undefined && more.length === 0) return read(only, use)
  const readText = (part: Part, then: Use) => read(part, (value) => useAsText(value, then))
  return useAll(parts, readText, (texts) => use(concatenateTexts(texts, scope)))
}

/** Reads the items one after the other, and calls `use` with all their values. */
export function useAll<T>(
  items: readonly T[],
  read: (item: T, then: Use) => Formula,
  use: Use<readonly Value[]>,
  values: readonly Value[] = [],
): Formula {
  const [item] = items.slice(values.length)
  if (item === undefined) return use(values)
  return read(item, (value) => useAll(items, read, use, [...values, value]))
}

type Part = { text: string } | { expression: string }

/**
 * Splits a string into literal text and `{{ expressions }}`. A quoted variable that is nested in an
 * expression stays part of that expression.
 */
export function splitVariables(written: string): Part[] {
  if (written.includes('$(')) throwUntranslatable('a reference with $(…)')
  if (written.includes('\\{{')) throwUntranslatable('an escaped variable')
  const parts: Part[] = []
  let rest = written
  for (let start = rest.indexOf('{{'); start >= 0; start = rest.indexOf('{{')) {
    const masked = rest.replaceAll(QUOTED, (each, _, at) =>
      at > start ? '_'.repeat(each.length) : each,
    )
    const found = VARIABLE.exec(masked)
    if (found?.index !== start) return throwUntranslatable('a variable within a variable')
    const end = start + found[0].length
    parts.push(
      { text: rest.slice(0, start) },
      { expression: rest.slice(start + 2, end - 2).trim() },
    )
    rest = rest.slice(end)
  }
  return [...parts, { text: rest }].filter((part) => !('text' in part) || part.text !== '')
}

/** A variable that is a whole string of JMESPath, as in `[?name == '{{ element.name }}']`. */
const QUOTED = /'\{\{([^{}]*)\}\}'/g

function concatenateTexts(texts: readonly Value[], { names }: Scope): Value {
  const fixed = texts.flatMap((each) => getText(each) ?? [])
  if (fixed.length === texts.length) return constant(fixed.join(''))
  const cel = parenthesize(texts.map(printValue).join(' + '))
  const hasFreeText = texts.some((each) => each.kind === 'data' && each.type.form === undefined)
  const mayBeAmount = /^[-+.\deEinumkKMGTPsh]*$/.test(fixed.join(''))
  const form = mayBeAmount ? 'name' : 'word'
  const type: FieldType =
    hasFreeText || /[|&!<>\s*?]/.test(fixed.join('')) ? TEXT : { ...TEXT, form }
  return { ...fromRoot(cel, type, names), parts: texts }
}

/**
 * Translates a JMESPath expression over Kyverno's variables. `isBare` means that it is not inside
 * `{{ }}`. On DELETE, `request.object` is then null, while inside braces it is the old object.
 */
export function query(expression: string, scope: Scope, next: Next, isBare = false): Formula {
  const inner: string[] = []
  const outer = expression.replaceAll(QUOTED, (_, each) => `$quoted${inner.push(each)}`)
  const named = [...scope.variables].filter(
    ([name]) => /^\w+$/.test(name) && new RegExp(`(?<![.\\dA-Za-z])${name}\\b`).test(outer),
  )
  const reads = [
    ...inner.map(
      (each): Variable =>
        (use, error) =>
          readQuoted(each, scope, use, error),
    ),
    ...named.map(([, variable]) => variable),
  ]
  // Autogen redirects these paths to the Pod template by replacing text. They are renamed here to a
  // field that no request has, so that reading that field can give the template.
  const node = parse(
    outer.replaceAll(/(?<=request\.)(object|oldObject)(?=\.(spec|metadata))/g, '"$1 as pod"'),
    expression,
  )
  return useAll(
    reads,
    (read, then) => read(then, next.error),
    (values) => {
      const bound = new Map(values.map((value, index) => [`quoted${index + 1}`, value]))
      const own = new Map(named.map(([name], index) => [name, values[inner.length + index]]))
      const context: Context = {
        kind: 'context',
        name: '@',
        read: (name, then) => {
          const value = own.get(name)
          return value ? then.value(value) : readBuiltIn(name, scope, then, isBare)
        },
      }
      return translateNode(node, context, next, bound)
    },
  )
}

function readQuoted(expression: string, scope: Scope, use: Use, error: Formula): Formula {
  // Kyverno pastes the value into the expression, where a quote would end the string.
  const ifPlain = (text: Value) =>
    text.kind === 'data' && text.type.form === undefined
      ? throwUntranslatable(`'{{${expression}}}', whose value may contain a quote,`)
      : use(text)
  const asText = (value: Value) => useAsText(value, ifPlain)
  return substitute(`{{${expression}}}`, scope, asText, error)
}

/** Adds the entries of a `context` to the scope. As in Kyverno, an unused entry is never read. */
export function withContext(scope: Scope, [entry, ...rest]: readonly ContextEntry[] = []): Scope {
  if (entry === undefined) return scope
  const variable: Variable = (use, error) => readEntry(entry, scope, use, error)
  const variables = new Map(scope.variables).set(entry.name, variable)
  return withContext({ ...scope, variables }, rest)
}

function readEntry(entry: ContextEntry, scope: Scope, use: Use, error: Formula): Formula {
  const { name, variable, ...sources } = entry
  if (variable === undefined)
    return throwUntranslatable(
      `the context entry ${name}, with its ${Object.keys(sources).join(' and ')},`,
    )
  const { jmesPath = '', value } = variable
  const orError = (found: Value) => unlessNull(found, use, error)
  const withDefault = (fallback: Value) => {
    const otherwise = orError(fallback)
    if (value === undefined || value === null) {
      if (jmesPath === '') return otherwise
      const found = orNull((each) => unlessNull(each, use, otherwise), otherwise)
      return query(jmesPath, scope, found, true)
    }
    const next: Next = {
      value: (each) => orError(toValue(each)),
      missing: () => otherwise,
      error: otherwise,
    }
    const apply = (given: Value) =>
      branch(
        jmesPath === '',
        () => orError(given),
        () => translateNode(parse(jmesPath), given, next, new Map()),
      )
    return substitute(value, scope, apply, error)
  }
  return substitute(variable.default, scope, withDefault, error)
}
