import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import type { JsonObject } from '#shared/json.ts'

/** A YAML file of this folder. */
export function readTable<T>(name: string): T {
  return parse(readFileSync(`test/shared/tools/apiserver/kinds/objects/${name}.yaml`, 'utf8'))
}

export const SAMPLES = readTable<Record<string, JsonObject>>('samples')
export const ADMIN = {
  username: 'admin',
  uid: 'admin',
  groups: ['system:masters', 'system:authenticated'],
}
export const OVENS = readTable<JsonObject>('ovens')

/** Values by dotted path, such as `spec.containers.0.name`. Null removes one; `x*3` is `xxx`. */
export type Edits = Record<string, unknown>

export function edited(object: JsonObject, edits: Edits = {}): JsonObject {
  const copy = JSON.parse(JSON.stringify(object))
  for (const [path, value] of Object.entries(edits)) {
    const keys = path.split('.')
    const last = keys.pop()!
    let holder = copy
    for (const key of keys) {
      holder[key] ??= {}
      holder = holder[key]
    }
    if (value === null) delete holder[last]
    else holder[last] = value
  }
  return JSON.parse(JSON.stringify(copy).replace(/\bx\*(\d+)/g, (_, count) => 'x'.repeat(count)))
}

/** A sample under this name, unless it needs its own. */
export function sample(key: string, name: string): JsonObject {
  const object = SAMPLES[key]!
  return { ...object, metadata: { name, ...(object.metadata as JsonObject) } }
}

/** One edit for each way to spoil each value: left out, empty, out of range, misspelled, twice. */
export function* spoilings(value: unknown, path = ''): Iterable<Edits> {
  if (['apiVersion', 'kind', 'metadata.name'].includes(path)) return
  if (!['', 'metadata'].includes(path))
    for (const other of [null, ...othersFor(value)]) yield { [path]: other }
  if (typeof value !== 'object') return
  for (const [key, member] of Object.entries(value ?? {})) {
    if (!key.includes('.')) yield* spoilings(member, path ? `${path}.${key}` : key)
  }
}

function othersFor(value: unknown): unknown[] {
  if (typeof value === 'string') return ['', 'other', '/Not=ok/.. ', '-1']
  if (typeof value === 'number') return [-1, 0, 70_000]
  if (typeof value === 'boolean') return [!value]
  return Array.isArray(value) ? [[...value, value[0]]] : []
}
