import { createDevCertificates } from '#cli/emulators/tls.ts'
import type { GroupVersionKind } from '#shared/admission/types.ts'
import type { JsonValue } from '#shared/json.ts'
import type { Api } from './api.ts'
import { MUTATING_POLICY_FLAGS, startControlPlane } from './control-plane.ts'
import type { Workspace } from './workspace.ts'

export interface OpenApiSchema {
  $ref?: string
  allOf?: OpenApiSchema[]
  type?: string
  format?: string
  enum?: string[]
  required?: string[]
  properties?: Record<string, OpenApiSchema>
  additionalProperties?: OpenApiSchema | true
  items?: OpenApiSchema
  default?: JsonValue
  nullable?: boolean
  'x-kubernetes-group-version-kind'?: GroupVersionKind[]
  [extension: `x-kubernetes-${string}`]: unknown
}

interface DiscoveredResource {
  name: string
  kind: string
  namespaced: boolean
  verbs: string[]
  /** These two are set if its kind is of another API, as that of `scale` is. */
  group?: string
  version?: string
}

interface Operation {
  'x-kubernetes-action'?: string
  'x-kubernetes-group-version-kind'?: GroupVersionKind
}

/** What an API server publishes about one version of a group. */
export interface ApiDocuments {
  discovery: {
    groupVersion: string
    resources: DiscoveredResource[]
  }
  openapi: {
    paths: Record<string, { post?: Operation }>
    components: { schemas: Record<string, OpenApiSchema> }
  }
}

/** An API server with the default APIs and MutatingAdmissionPolicy. */
export async function startReferenceServer(
  workspace: Workspace,
  flags: readonly string[] = [],
): Promise<Api> {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const { api } = await startControlPlane(workspace, tls, [...MUTATING_POLICY_FLAGS, ...flags])
  return api
}

/** In the server's order of preference. */
export async function readApiDocuments(api: Api): Promise<ApiDocuments[]> {
  const get = async (path: string) => JSON.parse(await api('GET', path))
  const groups: { versions: { groupVersion: string }[] }[] = (await get('/apis')).groups
  const named = groups.flatMap(({ versions }) => versions.map((one) => `/apis/${one.groupVersion}`))
  return Promise.all(
    ['/api/v1', ...named].map(async (path) => ({
      discovery: await get(path),
      openapi: await get(`/openapi/v3${path}`),
    })),
  )
}

/** The schema of a kind, with every reference replaced by its target, and so perhaps cyclic. `$ref` becomes the target's bare name. */
export function schemaOfKind({ openapi }: ApiDocuments, kind: string): OpenApiSchema {
  const schemas = structuredClone(openapi.components.schemas)
  const all = Object.values(schemas)
  for (const { properties = {}, items, additionalProperties } of all) {
    const members = [...Object.values(properties), items, additionalProperties]
    all.push(...members.filter((member) => typeof member === 'object'))
  }
  for (const schema of all) {
    const name = (schema.allOf?.[0] ?? schema).$ref?.split('/').at(-1)
    if (name) Object.assign(schema, { ...schemas[name], ...schema, $ref: name.split('.').at(-1) })
  }
  return all.find((schema) => schema['x-kubernetes-group-version-kind']?.[0]?.kind === kind)!
}
