import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { loadCatalog, TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { kubectlApplyPatch } from '#shared/tools/apiserver/merge/three-way.ts'
import type { ChainResult, RequestPatch } from '#shared/tools/apiserver/types.ts'
import { play } from './play.ts'

/** A request, and what the cluster holds when it comes. */
export interface Situation {
  namespace?: string
  /** Of the namespace `default`. */
  labels?: JsonObject
  given?: JsonObject[]
  /** What is created, or put in the place of `stored`. */
  object?: JsonObject
  stored?: JsonObject
  patch?: RequestPatch
  /** What `kubectl apply` is given. */
  manifest?: JsonObject
  subresource?: string
  options?: JsonObject
}

/** A situation with its outcome. The cluster tests put the same ones to a real API server. */
export interface Example extends Situation {
  name: string
  /** The message, or what follows `is forbidden: ` in it. */
  refusal?: string
  warnings?: string[]
  /** Values in the admitted object, by dotted path. A path goes through every item of a list. */
  fields?: Record<string, unknown>
}

export type Examples = Record<string, Example[]>

const ADMIN = {
  username: 'admin',
  uid: 'admin',
  groups: ['system:masters', 'system:authenticated'],
}

/** `type` is `v1 Pod`. */
export function manifest(
  type: string,
  name: string,
  body: JsonObject = {},
  metadata: JsonObject = {},
): JsonObject {
  const [apiVersion = '', kind = ''] = type.split(' ')
  return { apiVersion, kind, metadata: { name, ...metadata }, ...body }
}

export function container(name: string, fields: JsonObject = {}): JsonObject {
  return { name, image: 'registry.test/app:1', ...fields }
}

export function pod(
  spec: JsonObject = {},
  main: JsonObject = {},
  metadata: JsonObject = {},
): JsonObject {
  return manifest(
    'v1 Pod',
    'web',
    { spec: { containers: [container('app', main)], ...spec } },
    metadata,
  )
}

export function deployment(
  podSpec: JsonObject = {},
  spec: JsonObject = {},
  metadata: JsonObject = {},
): JsonObject {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: pod(podSpec).spec! }
  return manifest(
    'apps/v1 Deployment',
    'web',
    { spec: { selector: { matchLabels: labels }, template, ...spec } },
    metadata,
  )
}

export function claim(
  storage: string,
  spec: JsonObject = {},
  metadata: JsonObject = {},
): JsonObject {
  const needs = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } }
  return manifest('v1 PersistentVolumeClaim', 'data', { spec: { ...needs, ...spec } }, metadata)
}

export const merge = (body: JsonObject): RequestPatch => ({ type: 'merge', body })
export const strategic = (body: JsonObject): RequestPatch => ({ type: 'strategic', body })

/** The resource of an object, in a cluster that holds the given ones. */
export async function resourceOf({ apiVersion, kind }: JsonObject, given: JsonObject[] = []) {
  const definitions = given.filter((each) => each.kind === 'CustomResourceDefinition')
  const catalog = await loadCatalog({ minor: TYPES_MINOR, definitions })
  return catalog.resourceOf(`${apiVersion}`, `${kind}`)!
}

/** Plays a situation in a cluster that holds nothing else. */
export async function playSituation(
  situation: Situation,
  minor = TYPES_MINOR,
): Promise<ChainResult> {
  const { labels = {}, given = [], manifest: applied, ...request } = situation
  const { stored } = request
  if (stored && applied)
    request.patch = kubectlApplyPatch(stored, applied, (await resourceOf(stored, given)).kind)
  const objects = [manifest('v1 Namespace', 'default', {}, { labels }), ...given]
  return play(
    objects,
    { ...request, user: ADMIN, operation: stored ? 'UPDATE' : 'CREATE' },
    { isComplete: true, minor },
  )
}

function valueAt(value: unknown, path: string[]): unknown {
  const [key, ...rest] = path
  if (key === undefined) return value
  if (Array.isArray(value)) return value.flatMap((item) => valueAt(item, path))
  return valueAt(Object(value)[key], rest)
}

export function testExamples(examples: Examples): void {
  describe.each(Object.entries(examples))('%s', (_, rows) => {
    test.each(rows)(
      '$name',
      async ({ name: _, refusal = '', warnings = [], fields = {}, ...situation }) => {
        const result = await playSituation(situation)
        expect(result.status.message.replace(/^.*? is forbidden: /, '')).toBe(refusal)
        expect(result.warnings).toEqual(warnings)
        const found = Object.keys(fields).map((path) => [
          path,
          valueAt(result.object, path.split('.')),
        ])
        expect(Object.fromEntries(found)).toEqual(fields)
      },
    )
  })
}
