import { AdmissionError } from '../errors.ts'
import { isJsonObject, type JsonValue } from '../json.ts'
import { quote } from '../truncate.ts'
import type { Collection } from './types.ts'

/** A DNS label: the form of versions, resources and namespaces. */
const LABEL = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/
const GROUP = /^[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?$/
const LABEL_KEY =
  /^(?:[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?\/)?[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/
const LABEL_VALUE = /^(?:[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?)?$/
const MAX_NAME_CHARS = 253

/** The path of an API group version: `/api/v1`, `/apis/apps/v1`. Throws `CLUSTER_REFUSED` for anything that would lead elsewhere. */
export function groupPath(apiVersion: string): string {
  const [version = '', group, ...more] = apiVersion.split('/').reverse()
  const isGroup = group === undefined || GROUP.test(group)
  if (!(LABEL.test(version) && isGroup && more.length === 0)) refuse('an apiVersion', apiVersion)
  return group === undefined ? `/api/${version}` : `/apis/${group}/${version}`
}

/** The path of a collection. Throws `CLUSTER_REFUSED`. */
export function collectionPath({ apiVersion, resource, namespace }: Collection): string {
  const base = groupPath(apiVersion)
  if (!LABEL.test(resource)) refuse('a resource', resource)
  if (namespace === '') return `${base}/${resource}`
  if (!LABEL.test(namespace)) refuse('a namespace', namespace)
  return `${base}/namespaces/${namespace}/${resource}`
}

/**
 * The path of one object. Any path segment is a valid name, since RBAC names contain colons. Throws
 * `CLUSTER_REFUSED`.
 */
export function objectPath(collection: Collection, name: string): string {
  const isSegment = name !== '' && name !== '.' && name !== '..' && !/[/%]/.test(name)
  if (!isSegment || name.length > MAX_NAME_CHARS) refuse('the name of an object', name)
  return `${collectionPath(collection)}/${encodeURIComponent(name)}`
}

/**
 * The `labelSelector` for objects with all these labels; empty for none. Throws
 * `CLUSTER_REFUSED` for an invalid key or value, which could inject another selector.
 */
export function toLabelSelector(labels: JsonValue): string {
  const terms = Object.entries(isJsonObject(labels) ? labels : {}).map(([key, value]) => {
    if (!LABEL_KEY.test(key)) refuse('a label key', key)
    if (typeof value !== 'string' || !LABEL_VALUE.test(value)) refuse('a label value', `${value}`)
    return `${key}=${value}`
  })
  return terms.join(',')
}

function refuse(what: string, text: string): never {
  const shown = quote(text)
  throw new AdmissionError('CLUSTER_REFUSED', `${shown} is not ${what}`)
}
