import { getOwn, isJsonObject, type JsonObject } from '../json.ts'

/** The resources in an APIResourceList with their kinds, without subresources. */
export function listServedResources(list: JsonObject): { name: string; kind: string }[] {
  const entries = getOwn(list, 'resources')
  return (Array.isArray(entries) ? entries : []).filter(isJsonObject).flatMap((entry) => {
    const [name, kind] = [getOwn(entry, 'name'), getOwn(entry, 'kind')]
    const isResource = typeof name === 'string' && typeof kind === 'string' && !name.includes('/')
    return isResource ? [{ name, kind }] : []
  })
}
