// @module-tag full
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { isReview, UNSENT_REVIEWS_MINOR } from '#shared/policy/unlabelled.ts'
import { DecodeError, type TypeSchema } from '#shared/schema/types.ts'
import { formatApiVersion, getTypeMeta } from '#shared/tools/apiserver/api-version.ts'
import type { ServedResource } from '#shared/tools/apiserver/catalog.ts'
import { findChanges } from '#shared/tools/apiserver/changes.ts'
import { builtInResources } from '#shared/tools/apiserver/kinds/built-in.ts'
import { loadCatalog, TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { NEWEST_MINOR } from '#shared/tools/apiserver/versions.ts'
import { testVariants } from '#test/runner/variants.ts'
import { gadgets, withSpec } from '#test/shared/tools/apiserver/kinds/definition.ts'
import type { Api } from './parts/api.ts'
import {
  type ApiDocuments,
  type OpenApiSchema,
  readApiDocuments,
  schemaOfKind,
  startReferenceServer,
} from './parts/api-documents.ts'
import {
  isNewerKind,
  withoutEmbeddedStructs,
  withoutEmptyDevices,
  withoutNewerDefaults,
  withoutNewerFields,
} from './parts/newer.ts'
import { MISSING } from './parts/programs.ts'
import { samplesOf } from './parts/samples.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { startWitness, type Witness } from './parts/witness.ts'
import { Workspace } from './parts/workspace.ts'

const TEXT = { type: 'string' }
const OPEN = { 'x-kubernetes-preserve-unknown-fields': true }
const PART = {
  type: 'object',
  properties: {
    plain: TEXT,
    defaulted: { ...TEXT, default: 'd' },
    nullable: { ...TEXT, nullable: true },
    both: { ...TEXT, nullable: true, default: 'd' },
  },
}
const GADGET_SPEC = {
  type: 'object',
  properties: {
    part: { ...PART, default: {} },
    list: { type: 'array', items: { ...PART, default: {} } },
    map: { type: 'object', additionalProperties: PART },
    defaultedMap: { type: 'object', additionalProperties: { ...TEXT, default: 'd' } },
    anyMap: { type: 'object', additionalProperties: true },
    open: { type: 'object', ...OPEN, properties: { part: PART } },
    openList: { type: 'array', ...OPEN, items: PART },
    embedded: { ...PART, 'x-kubernetes-embedded-resource': true },
  },
}
const GADGETS = gadgets(withSpec(GADGET_SPEC), {}, { served: false })

const catalog = await loadCatalog({ minor: SERVER_MINOR, definitions: [GADGETS] })

const titleOf = ({ gvr, subresource }: ServedResource) =>
  `${formatApiVersion(gvr)} ${gvr.resource}${subresource && `/${subresource}`}`
const titled = (list: ServedResource[]) => list.map((each) => [titleOf(each), each] as const)

const BUILT_IN = builtInResources(SERVER_MINOR).filter(
  (each) => SERVER_MINOR >= 36 || !titleOf(each).includes('/v1 mutatingadmissionpolic'),
)
/** No webhook is shown the configuration of admission. */
const WITNESSED = [...BUILT_IN, catalog.resourceOf('example.com/v1', 'Gadget')!].filter(
  ({ gvr, verbs }) => verbs.includes('create') && gvr.group !== 'admissionregistration.k8s.io',
)
const isSent = ({ gvr }: ServedResource) => SERVER_MINOR < UNSENT_REVIEWS_MINOR || !isReview(gvr)
/** The model answers these with 404. Only a kubelet writes them. */
const NEWER_SUBRESOURCES = SERVER_MINOR >= 37 ? ['csinodes/status'] : []
const MUTATING_PLUGINS =
  'ServiceAccount,Priority,DefaultTolerationSeconds,RuntimeClass,StorageObjectInUseProtection'

describe.skipIf(MISSING.length > 0)('the kinds of the simulator', () => {
  let workspace: Workspace
  let api: Api
  let documents: ApiDocuments[]
  let witness: Witness
  beforeAll(async () => {
    workspace = new Workspace()
    api = await startReferenceServer(workspace, [`--disable-admission-plugins=${MUTATING_PLUGINS}`])
    await api('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', GADGETS)
    await vi.waitFor(() => api('GET', '/openapi/v3/apis/example.com/v1'), { timeout: 60_000 })
    documents = await vi.waitFor(() => readApiDocuments(api), { timeout: 60_000 })
    const versions = WITNESSED.flatMap(catalog.equivalents).map(({ gvr }) => gvr)
    witness = await startWitness(workspace, api, versions)
  })
  afterAll(() => workspace.close())

  function publishedSchema({ gvr, kind }: ServedResource): OpenApiSchema {
    const own = documents.find(({ discovery }) => discovery.groupVersion === formatApiVersion(gvr))
    return withoutNewerFields(schemaOfKind(own!, kind.gvk.kind), kind)
  }

  test('are modelled for this minor version', () => {
    expect(SERVER_MINOR).toBeGreaterThanOrEqual(TYPES_MINOR)
    expect(SERVER_MINOR).toBeLessThanOrEqual(NEWEST_MINOR)
  })

  test('are those that discovery lists', () => {
    const listed = documents.flatMap(({ discovery: { groupVersion, resources } }) =>
      resources
        .filter(
          ({ name, kind }) =>
            !isNewerKind(groupVersion, kind) && !NEWER_SUBRESOURCES.includes(name),
        )
        .map(
          ({ name, kind, namespaced, verbs }) =>
            `${groupVersion} ${name} ${kind} ${namespaced} ${kind.endsWith('Options') ? 'connect' : verbs.sort()}`,
        ),
    )
    const custom = ['v1', 'v2'].map(
      (version) => catalog.resourceOf(`example.com/${version}`, 'Gadget')!,
    )
    const known = [...BUILT_IN, ...custom].map(
      (each) => `${titleOf(each)} ${each.kind.gvk.kind} ${each.isNamespaced} ${each.verbs}`,
    )
    expect(known.sort()).toEqual(listed.sort())
  })

  test.each(titled(BUILT_IN.filter(({ verbs }) => !verbs.includes('connect'))))(
    '%s has the fields and merge rules of its OpenAPI schema',
    (title, resource) =>
      expectSchema(resource.kind.schema, publishedSchema(resource), title, new Set()),
  )

  testVariants(titled(WITNESSED.filter(isSent)), ([, { gvr }]) =>
    ['pods', 'deployments', 'services'].includes(gvr.resource),
  )('%s is decoded, defaulted and converted alike', async (_, resource) => {
    const { gvk } = resource.kind
    const differences = new Set<string>()
    let shown = 0
    for (const sample of samplesOf(publishedSchema(resource))) {
      const identity = { name: 'a', namespace: resource.isNamespaced ? 'default' : undefined }
      const object = withMetadata(
        { ...sample, apiVersion: formatApiVersion(gvk), kind: gvk.kind },
        identity,
      )
      const answer = await witness(pathOf(resource), object)
      shown += answer.seen.length
      for (const text of differencesFrom(answer, object, resource)) differences.add(text)
    }
    expect([...differences]).toEqual([])
    expect(shown).toBeGreaterThan(50)
  })

  test.each(titled(WITNESSED.filter(({ gvr }) => isReview(gvr))))(
    '%s reaches a webhook only before Kubernetes 1.37',
    async (_, resource) => {
      const { seen } = await witness(pathOf(resource), getTypeMeta(resource.kind.gvk))
      expect(seen.length > 0).toBe(isSent(resource))
    },
  )

  test.each([[[104, 105, null]], [[]], [[256]], [[1.5]], [[{}]]])(
    'bytes that are written as the list %j are decoded alike',
    async (a) => {
      const resource = WITNESSED.find(({ gvr }) => gvr.resource === 'secrets')!
      const metadata = { name: 'a', namespace: 'default' }
      const object = { apiVersion: 'v1', kind: 'Secret', metadata, data: { a } }
      expect(differencesFrom(await witness(pathOf(resource), object), object, resource)).toEqual([])
    },
  )
})

function pathOf({ gvr, subresource, isNamespaced }: ServedResource): string {
  const root = `/${gvr.group ? 'apis' : 'api'}/${formatApiVersion(gvr)}`
  return `${root}${isNamespaced ? '/namespaces/default' : ''}/${gvr.resource}${subresource && `/a/${subresource}`}`
}

function differencesFrom(
  { seen, message }: Awaited<ReturnType<Witness>>,
  written: JsonObject,
  resource: ServedResource,
): string[] {
  const { kind } = resource
  try {
    const ours = kind.withDefaults(kind.decode(written).object)
    const versions = [resource, ...catalog.equivalents(resource)]
    return versions.flatMap(({ gvr, kind: to }) => {
      const theirs = seen.find((each) => formatApiVersion(each.resource) === formatApiVersion(gvr))
      if (theirs === undefined) return `not shown in ${gvr.version}: ${message}`
      return findChanges(
        comparable(withoutNewerDefaults(theirs.object)),
        comparable(withoutEmptyDevices(catalog.convert(ours, kind, to))),
      ).map((change) => stringifyJson({ ...change }))
    })
  } catch (thrown) {
    if (!(thrown instanceof DecodeError)) throw thrown
    return withoutEmbeddedStructs(message).endsWith(`: ${thrown.message}`)
      ? []
      : [`${thrown.message} instead of ${message}`]
  }
}

/** Without the metadata that the handler of a POST clears or adds. */
function comparable(object: JsonObject): JsonObject {
  const kept = Object.entries(objectAt(object, 'metadata')).filter(
    ([key]) => !/^(uid|selfLink|creationTimestamp|deletion\w+|managedFields)$/.test(key),
  )
  return { ...object, metadata: Object.fromEntries(kept) }
}

function expectSchema(
  ours: TypeSchema,
  theirs: OpenApiSchema,
  path: string,
  visited: Set<OpenApiSchema>,
): void {
  if (visited.has(theirs)) return
  visited.add(theirs)
  const { properties = {}, items = theirs.additionalProperties } = theirs
  const usual = theirs.items || theirs.format === 'byte' ? 'atomic' : 'granular'
  const { fields = new Map(), topology = usual, keys, patchStrategy, patchMergeKey } = ours
  expect(
    [[...fields.keys()].sort(), ours.type === 'list', topology, keys, patchStrategy, patchMergeKey],
    path,
  ).toEqual([
    Object.keys(properties).sort(),
    theirs.type === 'array',
    theirs['x-kubernetes-list-type'] ?? theirs['x-kubernetes-map-type'] ?? usual,
    theirs['x-kubernetes-list-map-keys'],
    theirs['x-kubernetes-patch-strategy'],
    theirs['x-kubernetes-patch-merge-key'],
  ])
  if (typeof items === 'object') expectSchema(ours.items!, items, `${path}[]`, visited)
  for (const [name, member] of Object.entries(properties)) {
    const field = fields.get(name)
    if (field.type === 'scalar') expect(field.default, `${path}.${name}`).toBe(member.default)
    // Later versions correct these marks, also where their validation stays the same.
    if (SERVER_MINOR === TYPES_MINOR)
      expect([field.isRequired ?? false, (field.items ?? field).values], `${path}.${name}`).toEqual(
        [theirs.required?.includes(name) ?? false, (member.items ?? member).enum],
      )
    expectSchema(field, member, `${path}.${name}`, visited)
  }
}
