import { getOwn, isJsonObject, type JsonObject } from '../json.ts'

/** The member as an object; an empty one if it is anything else. */
export function getObject(object: JsonObject, key: string): JsonObject {
  const value = getOwn(object, key)
  return isJsonObject(value) ? value : {}
}

/** The member as a string; an empty one if it is anything else. */
export function getString(object: JsonObject, key: string): string {
  const value = getOwn(object, key)
  return typeof value === 'string' ? value : ''
}

/** The member as a list of objects. An item that is no object is an empty one. */
export function getObjects(object: JsonObject, key: string): JsonObject[] {
  const value = getOwn(object, key)
  return Array.isArray(value) ? value.map((item) => (isJsonObject(item) ? item : {})) : []
}
