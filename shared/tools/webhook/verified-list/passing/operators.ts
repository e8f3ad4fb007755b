import type { Value } from './fields.ts'
import { and, FALSE, or, TRUE } from './text.ts'

// These guards hold for exactly those operands for which CEL gives a value. A narrower guard would
// keep an exception from applying, and a wider one would let an error refuse the request.

export type Type = Exclude<Value['type'], 'optional' | undefined>

const NUMBERS: readonly Type[] = ['int', 'double']

/** CEL that is true if the value has one of these types. */
export function hasType({ type, text }: Value, ...types: readonly Type[]): string {
  if (type !== undefined) return types.some((each) => each === type) ? TRUE : FALSE
  return or(...types.map((each) => `(type(dyn(${text})) == ${each})`))
}

/** CEL that is true if `<` and its siblings accept the operands. */
export function canOrder(left: Value, right: Value): string {
  const groups: (readonly Type[])[] = [NUMBERS, ['string'], ['bool']]
  return or(...groups.map((types) => and(hasType(left, ...types), hasType(right, ...types))))
}

/** CEL that is true if `+` accepts the operands, and their sum does not overflow. */
export function canAdd(left: Value, right: Value): string {
  const both = (type: Type) => and(hasType(left, type), hasType(right, type))
  const [a, b] = [`dyn(${left.text})`, `dyn(${right.text})`]
  const fits = `(${b} > 0 ? ${a} <= ${2n ** 63n - 1n} - ${b} : ${a} >= ${-(2n ** 63n)} - ${b})`
  return or(both('list'), both('string'), both('double'), and(both('int'), fits))
}
