import { isRecord } from '#shared/json.ts'
import { ANY_BLANK } from './cel/chain.ts'
import { evaluateConstant, toLiteral } from './cel/constant.ts'
import type { Formula, Reference } from './cel/formula.ts'
import { and, branch, groupByResult, type Lazy, not, or } from './cel/logic.ts'
import { type Names, toIdentifier } from './cel/names.ts'
import { isLiteral, print, printReference, splitComparison } from './cel/print.ts'
import { ANY, type FieldType, type JsonType } from './field-types.ts'
import { throwUntranslatable } from './untranslatable.ts'

/** The symbolic value of a variable or a field while a rule is translated. */
export type Value = Constant | Data | Sequence

export interface Constant {
  kind: 'constant'
  value: unknown
}

/** A value of the request, or one that is computed from it. It is known to be there. */
export interface Data {
  kind: 'data'
  reference: Reference
  /** Gives the CEL of this value for the CEL of its reference. */
  write: (reference: string) => string
  type: FieldType
  names: Names
  /** The name of the field, after which a loop names its variable. */
  label: string
  /** For a string of the rule that has variables, its literal pieces and the variables' values. */
  parts?: readonly Value[]
  /** True for a length that is known to be above 0, but whose exact value cannot be computed. */
  isPositive?: true
}

/** A list that a JMESPath expression computes. It becomes nested loops, and is never built. */
export interface Sequence {
  kind: 'sequence'
  some: (holds: Use) => Formula
  /** The same items as a CEL list, if there is a simple one. */
  toList?: (() => Data | undefined) | undefined
  /** Returns a CEL list of the same length, for counting. */
  toCounted?: (() => Data | undefined) | undefined
  /** The flattened list, if it has shorter CEL than nested calls of `some` would give. */
  flattened?: Sequence | undefined
}

/** A callback that continues the translation with one possible value, and returns the formula. */
export type Use<T = Value> = (value: T) => Formula

export function constant(value: unknown): Constant {
  return { kind: 'constant', value }
}

export const NULL = constant(null)

export function fromRoot(root: string, type: FieldType, names: Names, label = ''): Data {
  return { kind: 'data', reference: { root, steps: [] }, write: (cel) => cel, type, names, label }
}

/** The result of a CEL function of the value. */
export function derive(data: Data, type: FieldType, write: (cel: string) => string): Data {
  const { reference, names, label } = data
  return { kind: 'data', reference, write: (cel) => write(data.write(cel)), type, names, label }
}

/** The value as a variable of the policy, which is named after its field. */
export function toVariable(value: Value): Value {
  if (value.kind !== 'data' || value.reference.steps.length === 0) return value
  const { names, type, label } = value
  const name = names.defineIfPossible(toIdentifier(label), printValue(value))
  return name === undefined ? value : { ...value, ...fromRoot(name, type, names, label) }
}

export function printValue(value: Value): string {
  if (value.kind === 'constant') return toLiteral(value.value)
  const data = value.kind === 'data' ? value : value.toList?.()
  return data
    ? data.write(printReference(data.reference))
    : throwUntranslatable('this use of a computed list')
}

export function listTypes(value: Value): readonly JsonType[] {
  if (value.kind !== 'constant') return value.kind === 'data' ? value.type.types : ['list']
  const json = value.value
  if (typeof json === 'string') return ['string']
  if (typeof json === 'boolean') return ['bool']
  if (typeof json === 'number') return [Number.isInteger(json) ? 'int' : 'double']
  if (typeof json === 'bigint') return ['int']
  return [Array.isArray(json) ? 'list' : isRecord(json) ? 'map' : 'null']
}

export function isNumber(type: JsonType): boolean {
  return type === 'int' || type === 'double'
}

/** The text of a constant string. */
export function getText(value: Value): string | undefined {
  return value.kind === 'constant' && typeof value.value === 'string' ? value.value : undefined
}

/** A test of a value. For a constant, it is decided at once. */
export function test(value: Value, write: (cel: string) => string): Formula {
  const data = value.kind === 'sequence' ? value.toList?.() : value
  if (data?.kind !== 'data') return decide(write(printValue(value)))
  const ofReference = (cel: string) => write(data.write(cel))
  return { op: 'test', subject: data.reference, write: ofReference, isNegated: false }
}

function decide(cel: string): boolean {
  const result = evaluateConstant(cel)
  return typeof result === 'boolean'
    ? result
    : throwUntranslatable('a comparison of constants that fails with an error')
}

/** A test of two values. */
export function relate(a: Value, b: Value, write: (a: string, b: string) => string): Formula {
  return a.kind === 'constant'
    ? test(b, (cel) => write(printValue(a), cel))
    : test(a, (cel) => write(cel, printValue(b)))
}

export function compare(a: Value, operator: string, b: Value): Formula {
  const isSwapped = a.kind === 'constant' && operator === '=='
  const [left, right] = isSwapped ? [b, a] : [a, b]
  return relate(left, right, (one, other) => `${one} ${operator} ${other}`)
}

export function hasType(value: Value, ...types: readonly JsonType[]): Formula {
  const possible = listTypes(value)
  const is = (type: JsonType) =>
    test(value, (cel) => (type === 'null' ? `${cel} == null` : `type(${cel}) == ${type}`))
  const [among, others] = [true, false].map((isAmong) =>
    possible.filter((type) => types.includes(type) === isAmong),
  )
  if (!among?.length || !others?.length) return !others?.length
  const isShorter = others.length < among.length || others.join() === 'null'
  return isShorter ? not(or(...others.map(is))) : or(...among.map(is))
}

/** The value where it is known to have one of the types. */
export function narrow(value: Value, ...types: readonly JsonType[]): Value {
  if (value.kind !== 'data') return value
  const left = value.type.types.filter((type) => types.includes(type))
  return left.join() === 'null' ? NULL : { ...value, type: { ...value.type, types: left } }
}

/** Records that the rule makes sense only if the value has one of these types. */
export function expectType(value: Value, ...types: readonly JsonType[]): void {
  if (value.kind === 'data') value.type.expect?.(types, value.type.types)
}

/** Like `ifType`, and also records for type inference that the rule expects this type. */
export function ifExpected(value: Value, type: JsonType, use: Use, otherwise: Lazy): Formula {
  expectType(value, type)
  return ifType(value, type, use, otherwise)
}

/** Returns a formula that is `use(value)` if the value has the type, and `otherwise` if not. */
export function ifType(value: Value, type: JsonType, use: Use, otherwise: Lazy): Formula {
  return branch(hasType(value, type), () => use(narrow(value, type)), otherwise)
}

/** Returns a formula that is `otherwise` if the value is null, and `use(value)` if not. */
export function unlessNull(value: Value, use: Use, otherwise: Lazy): Formula {
  const others = listTypes(value).filter((type) => type !== 'null')
  return branch(hasType(value, 'null'), otherwise, () => use(narrow(value, ...others)))
}

/** Calls `use` once for each type that the value may have, and branches on the actual type. */
export function byType(value: Value, use: (value: Value, type: JsonType) => Formula): Formula {
  const groups = groupByResult(listTypes(value), (type) => use(narrow(value, type), type))
  const unite = (isNegated: boolean) =>
    or(
      ...groups.map(({ result, members: types }) => {
        const own = isNegated ? not(result) : result
        return isEquality(own, value) ? own : and(hasType(value, ...types), own)
      }),
    )
  const [plain, negated] = [unite(false), not(unite(true))]
  return print(negated).length < print(plain).length ? negated : plain
}

/**
 * True if the formula only tests the value for equality with literals. That is false for any other
 * type, so no type test is needed.
 */
function isEquality(formula: Formula, value: Value): boolean {
  if (typeof formula === 'boolean' || value.kind !== 'data') return false
  if (formula.op === 'or') return formula.of.every((each) => isEquality(each, value))
  const { left, operator, right = '' } = splitComparison(print(formula)) ?? {}
  return left === printValue(value) && operator === '==' && isLiteral(right)
}

/** Calls `use` with true and with false, and branches on the value. */
export function byBoolean(value: Value, use: Use<boolean>): Formula {
  if (value.kind === 'constant') return use(value.value === true)
  const [ifTrue, ifFalse] = [use(true), use(false)]
  return ifFalse === true
    ? branch(compare(value, '==', constant(false)), ifFalse, ifTrue)
    : branch(compare(value, '==', constant(true)), ifTrue, ifFalse)
}

/** Calls `use` with the constants true and false, and branches on the formula. */
export function useAsBoolean(holds: Formula, use: Use): Formula {
  return branch(
    holds,
    () => use(constant(true)),
    () => use(constant(false)),
  )
}

export const BLANKS: Readonly<Record<JsonType, string>> = {
  string: "''",
  int: '0',
  double: '0.0',
  bool: 'false',
  list: '[]',
  map: '{}',
  null: 'null',
}

/** Returns a formula that is `use(field)` if the map has the field, and `otherwise` if not. */
export function ifField(map: Value, name: string, use: Use, otherwise: Lazy): Formula {
  if (map.kind !== 'data') {
    const fields = map.kind === 'constant' && isRecord(map.value) ? map.value : {}
    return branch(Object.hasOwn(fields, name), () => use(constant(fields[name])), otherwise)
  }
  const field = selectField(map, name)
  const isThere = field.type.isRequired || {
    op: 'has' as const,
    subject: field.reference,
    isNegated: false,
  }
  return branch(isThere, () => use(field), otherwise)
}

/** True for a value that is read directly from the request, and not computed. */
export function isField(value: Value): boolean {
  return value.kind === 'data' && !value.isPositive && value.write('') === ''
}

/** A field of a map, without the test that it is there. */
export function selectField(map: Data, name: string): Data {
  const type = map.type.getField?.(name) ?? ANY
  const [only, ...more] = type.types
  const blank = only === undefined || more.length > 0 ? ANY_BLANK : BLANKS[only]
  const blanks = type.form === 'quantity' ? [blank, "dyn('0')"] : [blank]
  const { root, steps } = isField(map) ? map.reference : { root: printValue(map), steps: [] }
  const reference = { root, steps: [...steps, name], blanks }
  return { ...fromRoot(root, type, map.names, name), reference }
}
