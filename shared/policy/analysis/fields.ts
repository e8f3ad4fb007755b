import { conditional } from './logic.ts'
import {
  after,
  CONSTANT,
  choice,
  derive,
  FALLIBLE,
  failsUnless,
  isPerItem,
  opaque,
  type Summary,
  strict,
  structOf,
  wrap,
} from './summary.ts'

/** `optional.of(value)`, or a field that both inputs always have. */
export function present(value: Summary): Summary {
  return { ...wrap('optional', strict(value)), is: 'present' }
}

/** A field or item as an optional. Both selections and `has()` are defined in terms of it. */
function lookup(of: Summary, key: Summary): Summary {
  const struct = structOf(of)
  if (of.shape === 'optional' && of.item !== undefined) {
    const isSure = of.is === 'present' && of.direction === 'constant'
    return (isSure ? after : within)(of, lookup(of.item, key))
  }
  if (struct !== undefined && key.text !== undefined) {
    const field = struct.field(key.text)
    if (field === undefined) return derive([of], { missing: [struct.name + selector(key.text)] })
    if (of.type !== 'map') return within(of, choice(field, FALLIBLE))
    return { ...field, ...derive([of, field]) }
  }
  if (of.item === undefined) return opaque([of, key])
  // Positions shift when a list gains or loses items.
  return within(opaque([derive([strict(of)]), key]), wrap('optional', of.item))
}

function within(outer: Summary, inner: Summary): Summary {
  return derive([outer, inner], { shape: inner.shape, item: inner.item })
}

/** `of.key` and `of[key]`. Without a map there is no key: an error on the approximation too. */
export function select(of: Summary, key: Summary): Summary {
  return of.shape === 'optional' ? lookup(of, key) : withoutMap(of, unwrap(lookup(of, key)))
}

/**
 * `of.?key` and `of[?key]` as written. This is the one deliberate leniency: without the sparse map,
 * the real input has an error where the approximation has no value. That error protects nothing,
 * since the author of the input can avoid it by adding any other key.
 */
export function selectOptional(of: Summary, key: Summary): Summary {
  return withoutMap(of, lookup(of, key))
}

/** Drops the assumption that `of`, if it is a sparse map, is present. */
function withoutMap(of: Summary, value: Summary): Summary {
  const map = of.type === 'map' ? sparseName(of) : undefined
  return { ...value, assumes: value.assumes.filter((name) => name !== map) }
}

/** `has(of.key)` and `key in of`. */
export function has(of: Summary, key: Summary): Summary {
  const field = lookup(of, key)
  const map = sparseName(field.item)
  // `and` drops the needs of a marked test, so it must have no others.
  const needs = [...of.missing, ...of.assumes.filter((name) => name !== sparseName(of))]
  const isBare = of.type === 'map' && of.direction === 'constant' && !of.fails && !needs.length
  if (map) return derive([field], { missing: [map], is: isBare ? 'has-map' : undefined })
  return { ...hasValue(field), is: isBare && sparseName(of) ? 'has-key' : undefined }
}

/** `optional.hasValue()`. */
export function hasValue(optional: Summary): Summary {
  if (optional.shape !== 'optional' || sparseName(optional.item)) return opaque([optional])
  return derive([optional], { type: 'bool', proves: optional.proves })
}

/** `optional.value()`. For a field that the real input may lack, a guard has to show it is there. */
export function unwrap(optional: Summary): Summary {
  const { shape, item, direction } = optional
  if (shape !== 'optional' || item === undefined) return opaque([optional])
  const map = sparseName(item)
  const assumes = map === undefined ? (optional.proves?.ifTrue ?? []) : [map]
  const isAssumed = optional.proves !== undefined && direction === 'decreasing'
  const fails = failsUnless(isAssumed || optional.is === 'present')
  const value = after(derive([optional], { assumes, fails }), item)
  return isAssumed || direction === 'constant' ? value : { ...value, direction: 'unknown' }
}

/** `optional.orValue(fallback)`. */
export function orValue(optional: Summary, fallback: Summary): Summary {
  const { item } = optional
  if (optional.shape === undefined) return conditional(opaque([optional]), CONSTANT, fallback)
  if (item === undefined || !mayFallBack(optional, fallback)) return opaque([optional, fallback])
  const group = isPerItem(optional) ? undefined : optional.group
  return conditional(derive([optional], { type: 'bool', group }), item, fallback)
}

/** `optional.or(fallback)`. */
export function orOptional(optional: Summary, fallback: Summary): Summary {
  return mayFallBack(optional, fallback) ? choice(optional, fallback) : opaque([optional, fallback])
}

/** If only the real input may take the fallback, it must be empty. */
function mayFallBack({ direction, item }: Summary, fallback: Summary): boolean {
  if (sparseName(item)) return fallback.is === 'empty' && fallback.shape !== 'list'
  return fallback.is === 'empty' || direction === 'constant'
}

/** `[?optional]`. */
export function optionalItem(optional: Summary): Summary {
  if (optional.shape !== 'optional') return wrap('list', opaque([optional]))
  const map = sparseName(optional.item)
  const missing = map === undefined ? [] : [presenceOf(map)]
  return derive([optional], { type: 'list', shape: 'list', item: optional.item, missing })
}

/** The need to know whether a field is present, as messages word it. */
export function presenceOf(name: string): string {
  return `to know whether ${name} is there`
}

function sparseName(value: Summary | undefined): string | undefined {
  const struct = structOf(value)
  return struct?.isSparse && struct.name
}

function selector(field: string): string {
  return /^[A-Za-z_]\w*$/.test(field) ? `.${field}` : `[${JSON.stringify(field)}]`
}
