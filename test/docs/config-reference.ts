import type * as z from 'zod'
import { markdownTable } from './pages.ts'

type Schema = z.core.JSONSchema.JSONSchema

/** A key of the config, at any depth. */
export interface ConfigKey {
  name: string
  schema: Schema
  isRequired: boolean
}

/** Every key below a schema that is not retired, parents first. */
export function keysOf(schema: Schema, parent = ''): ConfigKey[] {
  if (schema.anyOf) return schema.anyOf.flatMap((each) => keysOf(each, parent))
  if (schema.type === 'array') return keysOf(subschema(schema.items), `${parent}[]`)
  if (schema.propertyNames) return keysOf(subschema(schema.additionalProperties), `${parent}.NAME`)
  return Object.entries(schema.properties ?? {}).flatMap(([key, value]) => {
    const member = subschema(value)
    if (member.deprecated) return []
    const name = parent === '' ? key : `${parent}.${key}`
    const isRequired = schema.required?.includes(key) ?? false
    return [{ name, schema: member, isRequired }, ...keysOf(member, name)]
  })
}

/** Markdown: a table of the top-level keys, then one for each that has keys of its own. */
export function configReference(root: Schema): string {
  const top = keysOf(root).filter(({ name }) => !name.includes('.'))
  const sections = top.flatMap(({ name, schema }) => {
    const keys = keysOf(schema).map((key) => ({ ...key, name: key.name.replace(/^\[\]\./, '') }))
    const heading = schema.type === 'array' ? `${name}[]` : name
    return keys.length === 0 ? [] : [`### ${code(heading)}`, tableOf(keys)]
  })
  return [tableOf(top), ...sections].join('\n\n')
}

/** Keys with the same value and description share a row, as those of a cluster's logins do. */
function tableOf(keys: readonly ConfigKey[]): string {
  const describe = (key: ConfigKey) => [valueCell(key), key.schema.description ?? '']
  const rows = keys.flatMap((key) => {
    const same = keys.filter((other) => describe(other).join() === describe(key).join())
    return same[0] === key
      ? [[same.map(({ name }) => code(name)).join(', '), ...describe(key)]]
      : []
  })
  return markdownTable(['Key', 'Value', 'Description'], rows)
}

function valueCell({ schema, isRequired }: ConfigKey): string {
  if (isRequired) return `${typeOf(schema)}; required`
  if (schema.default === undefined || typeof schema.default === 'object') return typeOf(schema)
  return `${typeOf(schema)}; default ${code(String(schema.default))}`
}

function typeOf(schema: Schema): string {
  if (schema.anyOf) return schema.anyOf.map(typeOf).join(' or ')
  switch (schema.type) {
    case 'string':
      return schema.enum?.map(String).map(code).join(', ') ?? 'string'
    case 'integer':
      return `${schema.minimum} to ${schema.maximum}`
    case 'boolean':
      return schema.const ? code('true') : 'boolean'
    case 'array': {
      const most = schema.maxItems === undefined ? '' : `up to ${schema.maxItems} `
      const items = subschema(schema.items)
      return `list of ${most}${typeOf(items)}${items.enum ? '' : 's'}`
    }
    default:
      return String(schema.type)
  }
}

function code(text: string): string {
  return `\`${text}\``
}

/** JSON Schema also allows booleans and tuples here, which the config does not use. */
function subschema(schema: Schema['items']): Schema {
  if (typeof schema === 'object' && !Array.isArray(schema)) return schema
  throw new Error(`cannot document the schema ${JSON.stringify(schema)}`)
}
