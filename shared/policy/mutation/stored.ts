import type { AdmissionRequest } from '../../admission/types.ts'
import { podSpecPath } from '../../image/extract.ts'
import { fieldAt, objectAt, stringAt } from '../../json/fields.ts'
import { getOwn, isJsonEqual, isJsonObject, type JsonObject, type JsonValue } from '../../json.ts'

// Keeps the mutation of an update from restarting what runs, and from changing immutable fields.

type Path = readonly string[]

/** Undefined stands for a field that is absent. */
type Value = JsonValue | undefined

/** Fields of a workload's spec that the API server lets nobody change. */
const IMMUTABLE = ['selector', 'serviceName', 'podManagementPolicy', 'volumeClaimTemplates']

/** The API server refuses to change these on a Pod, like the fields that have replaced them. */
const IMMUTABLE_ANNOTATION = /^container\.apparmor\.security\.beta\.kubernetes\.io\//

/** The path of what runs: the spec of a Pod, or the template of a workload. */
export function getRunningPath(request: AdmissionRequest): Path | undefined {
  const path = podSpecPath(request)
  return path && (path.length === 1 ? path : path.slice(0, -1))
}

/** True if this object would leave the updated Pod's spec, or the workload's template, as it is stored. */
export function runsAsStored(request: AdmissionRequest, object: JsonObject | null): boolean {
  const path = request.operation === 'UPDATE' ? getRunningPath(request) : undefined
  return (
    path !== undefined && isAsStored(fieldAt(object, ...path), fieldAt(request.oldObject, ...path))
  )
}

/**
 * The mutated object of an update, without the changes that it cannot take. In the spec of a Pod or
 * Job, only the fields that the request itself changes stay mutated. The same holds for the template
 * of another workload, unless the request rolls it out anyway.
 */
export function keepStored(request: AdmissionRequest, mutated: JsonObject): JsonObject {
  const running = request.operation === 'UPDATE' ? getRunningPath(request) : undefined
  if (running === undefined) return mutated
  const limit = (object: JsonObject, path: Path) => {
    const [sent, now, stored] = [request.object, object, request.oldObject].map((each) =>
      fieldAt(each, ...path),
    )
    return withValue(object, path, limitToChanged(sent, now, stored))
  }
  if (['Pod', 'Job'].includes(request.kind.kind)) {
    const annotations = [request.object, mutated]
      .flatMap((each) => Object.keys(objectAt(each, 'metadata', 'annotations')))
      .filter((key) => IMMUTABLE_ANNOTATION.test(key))
    return [['spec'], ...annotations.map((key) => ['metadata', 'annotations', key])].reduce(
      limit,
      mutated,
    )
  }
  const valid = IMMUTABLE.map((name) => ['spec', name]).reduce(limit, mutated)
  const limited = limit(valid, running)
  return runsAsStored(request, limited) ? limited : valid
}

/** The object with the value at this path replaced, or removed. */
export function withValue(object: JsonObject, path: Path, value: Value): JsonObject {
  const [key = '', ...rest] = path
  if (fieldAt(object, ...path) === value) return object
  const member = rest.length === 0 ? value : withValue(objectAt(object, key), rest, value)
  const { [key]: _, ...others } = object
  return member === undefined ? others : { ...object, [key]: member }
}

/** A tag counts as its pinned form, since the stored digest is written back after the mutations. */
export function isAsStored(sent: Value, stored: Value): boolean {
  if (sent === undefined || stored === undefined) return sent === stored
  if (typeof sent === 'string' && typeof stored === 'string')
    return sent === stored || stored.startsWith(`${sent}@sha256:`)
  if (Array.isArray(sent) && Array.isArray(stored))
    return sent.length === stored.length && sent.every((item, at) => isAsStored(item, stored[at]))
  if (!isJsonObject(sent) || !isJsonObject(stored)) return isJsonEqual(sent, stored)
  return Object.keys({ ...sent, ...stored }).every((key) =>
    isAsStored(getOwn(sent, key), getOwn(stored, key)),
  )
}

/** Takes from `mutated` the fields in which `sent` differs from `stored`, and all others from `sent`. */
function limitToChanged(sent: Value, mutated: Value, stored: Value): Value {
  if (sent === mutated || isAsStored(sent, stored)) return sent
  const [before, after, old] = [sent, mutated, stored].map(listMembers)
  if (!before || !after || !old) return mutated
  // A mutation that puts a stored item back knows its place. Otherwise the order stays as sent.
  const restores = [...after.keys()].some((key) => !before.has(key) && old.has(key))
  const keys = new Set(
    (restores ? [after, before] : [before, after]).flatMap((each) => [...each.keys()]),
  )
  const entries = [...keys].flatMap((key) => {
    const value = limitToChanged(before.get(key), after.get(key), old.get(key))
    return value === undefined ? [] : [[key, value] as const]
  })
  return Array.isArray(sent) ? entries.map(([, value]) => value) : Object.fromEntries(entries)
}

/** The members of an object, or the items of a list by their names. Equal names are numbered. */
function listMembers(value: Value): Map<string, JsonValue> | undefined {
  if (isJsonObject(value)) return new Map(Object.entries(value))
  if (!Array.isArray(value) || value.some((item) => stringAt(item, 'name') === '')) return undefined
  const counts = new Map<string, number>()
  return new Map(
    value.map((item) => {
      const name = stringAt(item, 'name')
      counts.set(name, (counts.get(name) ?? 0) + 1)
      return [`${counts.get(name)} ${name}`, item]
    }),
  )
}
