import type { TypeSchema } from '../catalog.ts'

export const UNTYPED: TypeSchema = { type: 'any' }

export function memberSchema(schema: TypeSchema, name: string): TypeSchema {
  return schema.fields?.get(name) ?? itemSchema(schema)
}

export function itemSchema(schema: TypeSchema): TypeSchema {
  return schema.items ?? UNTYPED
}
