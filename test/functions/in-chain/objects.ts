import { objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'

const labels = { app: 'web' }
const IN_TEMPLATE = ['spec', 'template', 'spec']
const replicated = { selector: { matchLabels: labels }, template: { metadata: { labels } } }
const job = { template: { spec: { restartPolicy: 'Never' } } }

/** The least that each kind needs beside containers, and where those go. */
export const KINDS: Record<string, { apiVersion: string; spec: JsonObject; path: string[] }> = {
  Pod: { apiVersion: 'v1', spec: {}, path: ['spec'] },
  Deployment: { apiVersion: 'apps/v1', spec: replicated, path: IN_TEMPLATE },
  StatefulSet: { apiVersion: 'apps/v1', spec: replicated, path: IN_TEMPLATE },
  DaemonSet: { apiVersion: 'apps/v1', spec: replicated, path: IN_TEMPLATE },
  CronJob: {
    apiVersion: 'batch/v1',
    spec: { schedule: '0 * * * *', jobTemplate: { spec: job } },
    path: ['spec', 'jobTemplate', ...IN_TEMPLATE],
  },
}

const LISTS = ['containers', 'initContainers', 'ephemeralContainers']
const pathOf = (object: JsonObject) => KINDS[stringAt(object, 'kind')]!.path

export function podSpecOf(object: JsonObject): JsonObject {
  return objectAt(object, ...pathOf(object))
}

export function imagesIn(object: JsonObject): string[] {
  return LISTS.flatMap((list) => objectsAt(podSpecOf(object), list)).map((one) =>
    stringAt(one, 'image'),
  )
}

/** A copy with these fields set below the path. */
export function withFieldsAt(
  object: JsonObject,
  [key, ...rest]: string[],
  fields: JsonObject,
): JsonObject {
  if (key === undefined) return { ...object, ...fields }
  return { ...object, [key]: withFieldsAt(objectAt(object, key), rest, fields) }
}

/** Gives a container another image, or adds it. */
export function withContainer(
  object: JsonObject,
  list: string,
  name: string,
  image: string,
): JsonObject {
  const given = objectsAt(podSpecOf(object), list)
  const all: JsonObject[] = given.some((one) => one.name === name) ? given : [...given, { name }]
  const changed = all.map((one) => (one.name === name ? { ...one, image } : one))
  return withFieldsAt(object, pathOf(object), { [list]: changed })
}

export function manifestOf(kind: string, metadata: JsonObject, image: string): JsonObject {
  const { apiVersion, spec } = KINDS[kind]!
  const empty = { apiVersion, kind, metadata: { namespace: 'shop', ...metadata }, spec }
  return withContainer(empty, 'containers', 'app', image)
}
