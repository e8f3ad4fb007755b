import { getOwn, isJsonObject, type JsonObject, type JsonValue, setOwn } from './value.ts'

// Readers for objects of any kind. As in Go, a missing field reads as its type's zero value.

type Holder = JsonValue | undefined

/** A number in the path is an index into a list. */
export function fieldAt(holder: Holder, ...path: (string | number)[]): JsonValue | undefined {
  let value = holder
  for (const step of path) {
    if (typeof step === 'number') value = Array.isArray(value) ? value[step] : undefined
    else value = isJsonObject(value) ? getOwn(value, step) : undefined
  }
  return value
}

/** Like `fieldAt`, for a document that is not known to be JSON. Null reads as a missing field. */
export function valueAt(document: unknown, ...path: readonly string[]): unknown {
  let found = document
  for (const step of path) {
    if (typeof found !== 'object' || found === null || !Object.hasOwn(found, step)) return undefined
    found = Reflect.get(found, step)
  }
  return found ?? undefined
}

/** A string that is not empty, or undefined. */
export function textAt(document: unknown, ...path: readonly string[]): string | undefined {
  const found = valueAt(document, ...path)
  return typeof found === 'string' && found !== '' ? found : undefined
}

export function stringAt(holder: Holder, ...path: string[]): string {
  const value = fieldAt(holder, ...path)
  return typeof value === 'string' ? value : ''
}

export function objectAt(holder: Holder, ...path: string[]): JsonObject {
  const value = fieldAt(holder, ...path)
  return isJsonObject(value) ? value : {}
}

export function listAt(holder: Holder, ...path: string[]): JsonValue[] {
  const value = fieldAt(holder, ...path)
  return Array.isArray(value) ? value : []
}

export function objectsAt(holder: Holder, ...path: string[]): JsonObject[] {
  return listAt(holder, ...path).filter(isJsonObject)
}

export function stringsAt(holder: Holder, ...path: string[]): string[] {
  return listAt(holder, ...path).filter((item) => typeof item === 'string')
}

export function getName(object: Holder): string {
  return stringAt(object, 'metadata', 'name')
}

type Fields = Readonly<Record<string, JsonValue | undefined>>

/** A shallow copy with these fields set; `undefined` removes one. */
export function withFields(object: JsonObject, fields: Fields): JsonObject {
  const copy: JsonObject = {}
  for (const key of Object.keys(object)) {
    const value = Object.hasOwn(fields, key) ? fields[key] : object[key]
    if (value !== undefined) setOwn(copy, key, value)
  }
  for (const key of Object.keys(fields)) {
    const value = fields[key]
    if (value !== undefined) setOwn(copy, key, value)
  }
  return copy
}

export function withMetadata(object: JsonObject, fields: Fields): JsonObject {
  return { ...object, metadata: withFields(objectAt(object, 'metadata'), fields) }
}
