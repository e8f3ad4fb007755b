import { isJsonObject, type JsonValue } from '../json.ts'
import { itemSchema, KEYLESS, listElements, type MergeElement, memberSchema } from './elements.ts'
import { getGoType, printed } from './go/format.ts'
import type { TypeSchema } from './types.ts'

const GO_TYPES = { string: 'string', numeric: 'int64', boolean: 'bool' }

/** Explains why an apply configuration does not fit its schema. Unknown fields are errors here. */
export function schemaMismatch(applied: JsonValue, schema: TypeSchema): string | undefined {
  const errors = errorsIn(applied, schema, '')
  return errors.length > 1 ? ['errors:', ...errors].join('\n  ') : errors[0]
}

/** An item of a list map or set that cannot be told from the others. */
export interface ListError {
  /** The path of the item. */
  steps: readonly (string | number)[]
  /** The keys of its list. */
  keys: readonly string[]
  message: string
}

/** The errors of `schemaMismatch` that decoding the value would not find. */
export function findListErrors(
  value: JsonValue,
  schema: TypeSchema,
  path = '',
  steps: ListError['steps'] = [],
): ListError[] {
  if (schema.type === 'any' || schema.type === 'scalar') return []
  if (isJsonObject(value))
    return Object.entries(value).flatMap(([name, member]) =>
      findListErrors(member, memberSchema(schema, name), `${path}.${name}`, [...steps, name]),
    )
  if (!Array.isArray(value)) return []
  const elements = listElements(value, schema)
  const seen = new Set<string>()
  return value.flatMap((item, index) => {
    const element = elements?.[index]
    const at = [...steps, index]
    const error = element && (whyUnidentified(element, schema, index) ?? whyRepeated(element, seen))
    if (error) return { steps: at, keys: schema.keys ?? [], message: `${path}: ${error}` }
    return findListErrors(item, itemSchema(schema), path + (element?.step ?? `[${index}]`), at)
  })
}

function errorsIn(value: JsonValue, schema: TypeSchema, path: string): string[] {
  if (value === null || schema.type === 'any') return []
  if (schema.type === 'scalar') return scalarErrors(value, schema, path)
  if (schema.type === 'list') return listErrors(value, schema, path)
  if (!isJsonObject(value)) return [`${path}: expected map, got &{${printed(value)}}`]
  const isClosed = schema.items === undefined && (schema.fields?.size ?? 0) > 0
  const unknown = Object.keys(value).find((name) => isClosed && !schema.fields?.has(name))
  if (unknown !== undefined) return [`${path}.${unknown}: field not declared in schema`]
  return Object.entries(value).flatMap(([name, member]) =>
    errorsIn(member, memberSchema(schema, name), `${path}.${name}`),
  )
}

function scalarErrors(value: JsonValue, { scalar }: TypeSchema, path: string): string[] {
  const found = getGoType(value)
  if (scalar === undefined || GO_TYPES[scalar] === found) return []
  const complaints = {
    string: `string, got &value.valueUnstructured{Value:${printed(value)}}`,
    numeric: `numeric (int or float), got ${found}`,
    boolean: `boolean, got &{${printed(value)}}`,
  }
  return [`${path}: expected ${complaints[scalar]}`]
}

function listErrors(list: JsonValue, schema: TypeSchema, path: string): string[] {
  if (!Array.isArray(list)) return [`${path}: expected list, got &{${printed(list)}}`]
  const elements = listElements(list, schema)
  if (elements === undefined) {
    return list.flatMap((item, index) => errorsIn(item, itemSchema(schema), `${path}[${index}]`))
  }
  const seen = new Set<string>()
  const errors: string[][] = []
  for (const [index, element] of elements.entries()) {
    const error = whyUnidentified(element, schema, index)
    if (error) return [...errors.flat(), `${path}: ${error}`]
    const repeated = whyRepeated(element, seen)
    if (repeated) errors.push([`${path}: ${repeated}`])
    errors.push(errorsIn(element.value, element.schema, path + element.step))
  }
  return errors.flat()
}

/** Adds the element to `seen`. */
function whyRepeated({ id, step }: MergeElement, seen: Set<string>): string | undefined {
  if (seen.has(id)) return `duplicate entries for key ${step}`
  seen.add(id)
  return undefined
}

function whyUnidentified(element: MergeElement, list: TypeSchema, index: number) {
  const fault = findKeyFault(element, list)
  return fault && `element ${index}: associative list ${fault}`
}

function findKeyFault({ id, value }: MergeElement, list: TypeSchema): string | undefined {
  if (list.topology === 'set') {
    return value === null ? "without keys has an element that's an explicit null" : undefined
  }
  if (value === null) return 'with keys may not have a null element'
  if (!isJsonObject(value)) return 'with keys may not have non-map elements'
  if (id !== KEYLESS) return undefined
  const keys = (list.keys ?? []).map((key) => JSON.stringify(key)).join(' ')
  return `with keys has an element that omits all key fields [${keys}] (and doesn't have default values for any key fields)`
}
