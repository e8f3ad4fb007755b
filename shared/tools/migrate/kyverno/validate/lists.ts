import { isRecord } from '#shared/json.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, not, or } from './cel/logic.ts'
import { Names, nameItem } from './cel/names.ts'
import { isLiteral, print, printMacro, printReference, splitComparison } from './cel/print.ts'
import { toCel } from './cel/shorten.ts'
import { ANY, INTEGER, JSON_TYPES, listOf, TEXT, unite } from './field-types.ts'
import { throwUntranslatable } from './untranslatable.ts'
import {
  byType,
  constant,
  type Data,
  derive,
  expectType,
  fromRoot,
  listTypes,
  printValue,
  type Sequence,
  selectField,
  test,
  type Use,
  type Value,
} from './values.ts'

/** Returns a formula that is true if `holds` is true for some item of the list. */
export function some(list: Value, holds: Use): Formula {
  if (list.kind === 'sequence') return list.some(holds)
  if (list.kind === 'data') return withItem(list, (item, name) => exists(list, name, holds(item)))
  return or(...(Array.isArray(list.value) ? list.value : []).map((each) => holds(constant(each))))
}

export function every(list: Value, holds: Use): Formula {
  return not(some(list, (item) => not(holds(item))))
}

/** Without a schema, only a field with a name such as `hosts` or `allowList` is taken for a list. */
export function hasListName(value: Value): boolean {
  return value.kind === 'data' && /..[^su]s$|list$/i.test(value.label)
}

export function isFilled(list: Value): Formula {
  return some(list, () => true)
}

/** Runs `build` with an item of the list, and the name of its loop variable. */
export function withItem<T>(list: Data, build: (item: Data, name: string) => T): T {
  const type = list.type.getItems?.() ?? ANY
  return list.names.withLoop(nameItem(list.label), (name) =>
    build(fromRoot(name, type, list.names), name),
  )
}

export function exists(list: Data, item: string, body: Formula): Formula {
  if (typeof body === 'boolean') return body && test(list, (cel) => `${cel}.size() != 0`)
  const { left, operator, right = '' } = splitComparison(print(body)) ?? {}
  if (left === item && operator === '==' && isLiteral(right))
    return test(list, (cel) => `${right} in ${cel}`)
  return { op: 'exists', subject: list.reference, write: list.write, item, body }
}

/** Returns a formula that is true if `holds` is true for some entry of the map. */
export function someEntry(map: Value, holds: (key: Value, value: Value) => Formula): Formula {
  if (map.kind !== 'data') {
    const entries = Object.entries(map.kind === 'constant' && isRecord(map.value) ? map.value : {})
    return or(...entries.map(([key, value]) => holds(constant(key), constant(value))))
  }
  const { type, names } = map
  return names.withLoop('key', (name) => {
    const key = fromRoot(name, { ...TEXT, form: type.keyForm }, names)
    const value = fromRoot(`${printValue(map)}[${name}]`, type.getItems?.() ?? ANY, names)
    return exists(map, name, holds(key, value))
  })
}

/** The list as CEL has it, if there is a simple one. */
export function toList(list: Value): Data | undefined {
  if (list.kind === 'constant') return undefined
  return list.kind === 'data' ? list : list.toList?.()
}

export function filter(list: Data, holds: Use): Data {
  return withItem(list, (item, name) => {
    const condition = toCel(holds(item))
    if (condition === 'true') return list
    return derive(list, list.type, (cel) => printMacro(cel, 'filter', name, condition))
  })
}

const NO_LIST = JSON_TYPES.filter((type) => type !== 'list' && type !== 'null')

/** JMESPath's `[]`, which puts the items of each inner list in its place. */
export function flatten(list: Value): Sequence {
  if (list.kind === 'sequence' && list.flattened) return list.flattened
  const isNested = some(list, (item) => listTypes(item).includes('list')) !== false
  if (!isNested && list.kind === 'sequence') return list
  const inItem = (item: Value, holds: Use) => {
    // Nested lists are rare, so a list's item is assumed not to be a list. A field is assumed to be
    // a list if its name suggests that.
    if (item.kind === 'data' && item.label === '') expectType(item, ...NO_LIST)
    else if (hasListName(item)) expectType(item, 'list')
    return byType(item, (own, type) => (type === 'list' ? some(own, holds) : holds(own)))
  }
  if (isNested)
    return { kind: 'sequence', some: (holds) => some(list, (item) => inItem(item, holds)) }
  return { kind: 'sequence', some: (holds) => some(list, holds), toList: () => toList(list) }
}

/** Calls `use` with the length of a string, a list or a map. */
export function countItems(value: Value, use: Use): Formula {
  if (value.kind === 'constant') {
    const json = value.value
    return use(constant((typeof json === 'string' ? [...json] : Object.keys(Object(json))).length))
  }
  const counted = value.kind === 'data' ? value : (value.toCounted?.() ?? value.toList?.())
  if (counted !== undefined) return use(derive(counted, INTEGER, (cel) => `${cel}.size()`))
  const positive: Data = {
    ...fromRoot('', INTEGER, new Names()),
    write: () => throwUntranslatable('the length of nested lists, unless it is compared with 0,'),
    isPositive: true,
  }
  return branch(
    isFilled(value),
    () => use(positive),
    () => use(constant(0)),
  )
}

/**
 * Joins these fields of a map into one list, such as all containers. Returns undefined unless each
 * field is known to be a list.
 */
export function concatenate(map: Value, names: readonly string[]): Data | undefined {
  if (map.kind !== 'data' || map.type.types.join() !== 'map') return undefined
  const fields = names.map((name) => selectField(map, name))
  if (fields.some(({ type }) => type.types.join() !== 'list')) return undefined
  const lists = fields.map(({ reference, type }) => {
    const optionalFrom = reference.steps.length - 1
    return printReference(
      type.isRequired ? reference : { ...reference, optionalFrom, fallback: '[]' },
    )
  })
  const label = names.every((name) => /containers$/i.test(name)) ? 'containers' : 'items'
  const items = unite(fields.map(({ type }) => type.getItems?.() ?? ANY))
  return fromRoot(map.names.define(label, lists.join(' +\n')), listOf(items), map.names, label)
}

/** A list of values that are known one by one. */
export function fromItems(items: readonly Value[]): Value {
  const constants = items.flatMap((each) => (each.kind === 'constant' ? [each.value] : []))
  if (constants.length === items.length) return constant(constants)
  return { kind: 'sequence', some: (holds) => or(...items.map(holds)) }
}

/** The list with `null` at its end where the condition holds. */
export function withNull(list: Data, condition: Formula): Sequence {
  return {
    kind: 'sequence',
    some: (holds) => or(some(list, holds), condition && and(condition, holds(constant(null)))),
    toList: () => list,
  }
}
