import { TypeValue } from '../../values.ts'
import type { Attribute } from '../attribute.ts'
import type { PlanNode } from './node.ts'

/** Names that stand for types when no variable has them. */
const TYPE_NAMES = new Map<string, TypeValue>(
  (
    'bool bytes double int list map null_type string type uint optional_type ' +
    'google.protobuf.Timestamp google.protobuf.Duration net.IP net.CIDR'
  )
    .split(' ')
    .map((name) => [name, new TypeValue(name)]),
)

/**
 * Plans a name the checker has resolved: a variable, or a type as a constant. A leading dot only
 * marks it as not local.
 */
export function planCheckedName(spelled: string): PlanNode {
  const name = spelled.startsWith('.') ? spelled.slice(1) : spelled
  const type = TYPE_NAMES.get(name)
  if (type !== undefined) return { kind: 'const', value: type }
  return { kind: 'attribute', attribute: { root: { kind: 'name', name }, qualifiers: [] } }
}

/**
 * Plans a name of an unchecked tree. It is resolved at run time, inside the container and then
 * outside, and following selections may turn out to be part of it.
 */
export function planUncheckedName(container: string, spelled: string): PlanNode {
  const absolute = spelled.startsWith('.')
  const parts = absolute || container === '' ? [] : container.split('.')
  const names = parts.map((_, i) => [...parts.slice(0, parts.length - i), spelled].join('.'))
  const root: Attribute['root'] = {
    kind: 'candidates',
    names: [...names, absolute ? spelled.slice(1) : spelled],
    types: TYPE_NAMES,
  }
  return { kind: 'attribute', attribute: { root, qualifiers: [] } }
}
