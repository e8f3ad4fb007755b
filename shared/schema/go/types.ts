import { type JsonValue, parseJson } from '../../json.ts'
import { getLeaf } from './leaves.ts'

/**
 * A Go type of the API. `name` is `core/v1.Pod`, `[]core/v1.Volume` or `string`. A leaf is a basic
 * type or one with a JSON form of its own, which `base` names.
 */
export type GoType = { name: string } & (
  | { form: 'leaf'; base: string }
  | { form: 'list' | 'map'; items: GoType }
  | {
      form: 'struct'
      isAtomic: boolean
      fields(): ReadonlyMap<string, GoField>
      /** The fields that are written even if they are empty. */
      required(): readonly GoField[]
    }
  /** A CRD's `items` and its like: a schema, or else a value of another type. */
  | { form: 'union'; object: GoType; other: GoType }
)

export interface GoField {
  name: string
  index: number
  type: GoType
  /** The `typeof` of the values that need no decoding, if there is one. */
  plainType: 'string' | 'boolean' | undefined
  isPointer: boolean
  /** Left out when it is empty: it has omitempty and is not a struct, on which that has no effect. */
  mayBeAbsent: boolean
  default: JsonValue | undefined
  /** List or map type (`as`), list map `keys`, `patch` strategy and merge key (`by`), `required`, `enum`. */
  marks: Readonly<Record<string, string>>
}

export type TypeLookup = (name: string) => GoType

const SCHEMA = 'apiextensions/v1.JSONSchemaProps'
const UNIONS: Readonly<Record<string, string>> = {
  [`${SCHEMA}OrArray`]: `[]${SCHEMA}`,
  [`${SCHEMA}OrBool`]: 'bool',
  [`${SCHEMA}OrStringArray`]: '[]string',
}

/**
 * Expands the lines of the type table as they are needed. A line is `name type` or
 * `name struct field…`. A field is `name:type;mark=value…`, with `?` after the name for omitempty.
 * Types are written as in Go.
 */
export function parseTypes(table: string): TypeLookup {
  const lines = new Map(table.split('\n').map((line) => [line.slice(0, line.indexOf(' ')), line]))
  const expanded = new Map<string, GoType>()
  return function lookup(name) {
    const type = expanded.get(name) ?? expand(name, lines.get(name), lookup)
    expanded.set(name, type)
    return type
  }
}

function expand(name: string, line: string | undefined, lookup: TypeLookup): GoType {
  if (line === undefined) return undeclared(name, lookup)
  const home = name.slice(0, name.indexOf('.') + 1)
  const inHome = (type: string) => lookup(type.replace(/(?<![\w.])(?=[A-Z])/g, home))
  const [, head = '', ...words] = line.split(' ')
  if (!head.endsWith('struct')) return { ...inHome(head), name }
  let known: ReadonlyMap<string, GoField> | undefined
  const fields = () => {
    known ??= new Map(words.map((word, index) => fieldEntry(word, index, inHome)))
    return known
  }
  let listed: readonly GoField[] | undefined
  const required = () => {
    listed ??= [...fields().values()].filter(({ mayBeAbsent }) => !mayBeAbsent)
    return listed
  }
  return { name, form: 'struct', isAtomic: head === 'atomic-struct', fields, required }
}

function undeclared(name: string, lookup: TypeLookup): GoType {
  const other = UNIONS[name]
  if (other) return { name, form: 'union', object: lookup(SCHEMA), other: lookup(other) }
  if (name === '[]byte' || !name.includes(']')) return { name, form: 'leaf', base: name }
  const items = lookup(name.slice(name.indexOf(']') + 1))
  return { name, form: name.startsWith('[]') ? 'list' : 'map', items }
}

function fieldEntry(word: string, index: number, lookup: TypeLookup): [string, GoField] {
  const [declaration = '', ...pairs] = word.split(';')
  const [label = '', written = ''] = declaration.split(':')
  const marks: GoField['marks'] = Object.fromEntries(pairs.map((pair) => pair.split('=')))
  const type = lookup(written.replace('*', ''))
  const isPointer = written.startsWith('*')
  const isStruct = type.form === 'leaf' ? getLeaf(type.base).isStruct : type.form === 'struct'
  const field: GoField = {
    name: label.replace('?', ''),
    index,
    type,
    plainType: type.form === 'leaf' ? getLeaf(type.base).plainType : undefined,
    isPointer,
    mayBeAbsent: label.endsWith('?') && (isPointer || !isStruct),
    default: marks.default === undefined ? undefined : parseJson(marks.default),
    marks,
  }
  return [field.name, field]
}
