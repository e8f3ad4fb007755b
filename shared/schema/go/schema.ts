import type { TypeSchema } from '../types.ts'
import { getLeaf } from './leaves.ts'
import type { GoField, GoType } from './types.ts'

const TOPOLOGIES = ['atomic', 'granular', 'set', 'map'] as const

const MEMBERS = new WeakMap<GoType, ReadonlyMap<string, TypeSchema>>()

/** A list or map type as a part of a schema; empty if it is none. */
export function getTopology(text: unknown): Pick<TypeSchema, 'topology'> {
  const topology = TOPOLOGIES.find((each) => each === text)
  return topology ? { topology } : {}
}

/** A basic type of Go or OpenAPI as a part of a schema; empty for any other. */
export function getScalar(name: string): Pick<TypeSchema, 'scalar'> {
  if (name === 'string') return { scalar: 'string' }
  if (name === 'bool' || name === 'boolean') return { scalar: 'boolean' }
  return /^((int|float)\d*|integer|number)$/.test(name) ? { scalar: 'numeric' } : {}
}

/** The members of a struct are expanded when they are first read. */
export function schemaOfType(type: GoType, marks: Partial<TypeSchema> = {}): TypeSchema {
  if (type.form === 'union') return { type: 'any', ...marks }
  if (type.form === 'leaf') {
    return { type: getLeaf(type.base).isRaw ? 'any' : 'scalar', ...getScalar(type.base), ...marks }
  }
  if (type.form !== 'struct') return { type: type.form, items: schemaOfType(type.items), ...marks }
  return {
    type: 'struct',
    ...(type.isAtomic && { topology: 'atomic' }),
    ...marks,
    get fields() {
      const members = MEMBERS.get(type) ?? new Map([...type.fields().values()].map(memberEntry))
      MEMBERS.set(type, members)
      return members
    },
  }
}

function memberEntry(field: GoField): [string, TypeSchema] {
  const { as, keys, patch, by, required, enum: words } = field.marks
  const value = field.default ?? impliedDefault(field)
  const schema = schemaOfType(field.type, {
    ...getTopology(as),
    ...(keys && { keys: keys.split(',') }),
    ...(patch && { patchStrategy: patch }),
    ...(by && { patchMergeKey: by }),
    ...(value !== undefined && { default: value }),
    ...(required !== undefined && { isRequired: true }),
  })
  if (words) (schema.items ?? schema).values = words.split(',').map(decodeURIComponent)
  return [field.name, schema]
}

/** OpenAPI gives the zero value of a required scalar as its default, and list keys fall back on it. */
function impliedDefault({ type, isPointer, mayBeAbsent }: GoField): TypeSchema['default'] {
  if (type.form !== 'leaf' || isPointer || mayBeAbsent) return undefined
  const leaf = getLeaf(type.base)
  return leaf.isStruct ? undefined : (leaf.zero ?? undefined)
}
