// Joins an API server's documents and the Go declarations into the lines of the table.
import type { ApiDocuments, OpenApiSchema } from '../../../test/cluster/parts/api-documents.ts'
import type { DeclarationOf, Field } from './go-source.ts'

/** By the full name of their Go type. */
type Schemas = ReadonlyMap<string, OpenApiSchema>

interface Resource {
  words: string[]
  type: string
}

const FULL_NAME = /k8s\.io\/[\w/-]+\.\w+/g

/** Types with a JSON form of their own, which shared/tools/apiserver/kinds/go/ implements. */
const SELF_ENCODING =
  /\.(Quantity|IntOrString|Time|MicroTime|FieldsV1|RawExtension|JSON|JSONSchemaPropsOr\w+)$/

/** No field has these types: autoscaling/v1 keeps them in annotations. */
const ANNOTATION_TYPES = ['MetricSpec', 'MetricStatus'].map(
  (name) => `k8s.io/api/autoscaling/v1.${name}`,
)

export function tableLines(
  documents: readonly ApiDocuments[],
  declarationOf: DeclarationOf,
): { resources: string[]; types: string[] } {
  const schemas = new Map(
    documents
      .flatMap(({ openapi }) => Object.entries(openapi.components.schemas))
      .map(([name, schema]) => [goName(name), schema]),
  )
  const resources = documents.flatMap((each) => resourcesOf(each, schemas))
  const reached = new Set([...resources.map(({ type }) => type), ...ANNOTATION_TYPES])
  const types: string[] = []
  for (const name of reached) {
    if (SELF_ENCODING.test(name)) continue
    const text = definitionOf(name, schemas.get(name), declarationOf)
    for (const [used] of text.matchAll(FULL_NAME)) reached.add(used)
    const home = name.replace(/\w+$/, '')
    types.push(`${shortName(name)} ${text.replaceAll(home, '').replace(FULL_NAME, shortName)}`)
  }
  const lineOf = ({ words, type }: Resource) => [
    ...words,
    shortName(type),
    declarationOf(type).since ?? 0,
  ]
  return { resources: resources.map((each) => lineOf(each).join(' ')), types: types.sort() }
}

/** `io.k8s.api.core.v1.Pod` is `k8s.io/api/core/v1.Pod`. */
function goName(schemaName: string): string {
  const parts = schemaName.split('.').slice(2)
  return `k8s.io/${parts.slice(0, -1).join('/')}.${parts.at(-1)}`
}

/** `core/v1.Pod` or `resource.Quantity`. */
function shortName(fullName: string): string {
  return /(\w+\/v\d\w*|\w+)\.\w+$/.exec(fullName)?.[0] ?? fullName
}

function apiVersionOf({ group, version }: { group: string; version: string }): string {
  return group ? `${group}/${version}` : version
}

function resourcesOf({ discovery, openapi }: ApiDocuments, schemas: Schemas): Resource[] {
  const connectKinds = Object.values(openapi.paths)
    .filter(({ post }) => post?.['x-kubernetes-action'] === 'connect')
    .map(({ post }) => post?.['x-kubernetes-group-version-kind']?.kind)
  const sorted = discovery.resources.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return sorted.map((resource) => {
    const { name, kind, namespaced, group = '', version } = resource
    const apiVersion = version ? apiVersionOf({ group, version }) : discovery.groupVersion
    const isConnect = connectKinds.includes(kind)
    const verbs = isConnect ? 'connect' : resource.verbs.toSorted().join(',')
    return {
      words: [
        discovery.groupVersion,
        name,
        namespaced ? 'Namespaced' : 'Cluster',
        verbs,
        apiVersion,
      ],
      // OpenAPI has the options of a CONNECT only as query parameters.
      type: isConnect ? `k8s.io/api/core/v1.${kind}` : typeOfKind(apiVersion, kind, schemas),
    }
  })
}

function typeOfKind(apiVersion: string, kind: string, schemas: Schemas): string {
  for (const [name, schema] of schemas) {
    const kinds = schema['x-kubernetes-group-version-kind'] ?? []
    if (kinds.some((gvk) => gvk.kind === kind && apiVersionOf(gvk) === apiVersion)) return name
  }
  throw new Error(`no schema of ${apiVersion} ${kind}`)
}

function definitionOf(
  name: string,
  schema: OpenApiSchema | undefined,
  declarationOf: DeclarationOf,
): string {
  const resolved = (type: string) =>
    type.replace(FULL_NAME, (used) => declarationOf(used).alias ?? used)
  const flattened = (struct: string): Field[] => {
    const { fields } = declarationOf(struct)
    if (fields === undefined) throw new Error(`${struct} is not a struct in the Go source`)
    return fields.flatMap((field) => {
      const type = resolved(field.type)
      return field.name === '' ? flattened(type) : [{ ...field, type }]
    })
  }
  const { underlying } = declarationOf(name)
  if (underlying) return resolved(underlying)
  const fields = flattened(name)
  const names = fields.map((field) => field.name).sort()
  if (schema && `${names}` !== `${Object.keys(schema.properties ?? {}).sort()}`) {
    throw new Error(`OpenAPI and the Go source disagree about the fields of ${name}`)
  }
  const head = schema?.['x-kubernetes-map-type'] === 'atomic' ? 'atomic-struct' : 'struct'
  return [head, ...fields.map((field) => fieldText(field, schema))].join(' ')
}

function fieldText({ name, type, options }: Field, parent: OpenApiSchema | undefined): string {
  const property: OpenApiSchema = parent?.properties?.[name] ?? {}
  const isOptional = options.includes('omitempty')
  const listType = property['x-kubernetes-list-type']
  // OpenAPI also gives zero values as defaults, which the type implies.
  const hasDefault =
    typeof property.default !== 'object' && (isOptional || type[0] === '*' || property.default)
  const marks = Object.entries({
    as: listType === 'atomic' ? undefined : (listType ?? property['x-kubernetes-map-type']),
    keys: property['x-kubernetes-list-map-keys'],
    patch: property['x-kubernetes-patch-strategy'],
    by: property['x-kubernetes-patch-merge-key'],
    default: hasDefault ? JSON.stringify(property.default) : undefined,
    required: parent?.required?.includes(name) ? '' : undefined,
    enum: (property.items ?? property).enum?.map(encodeURIComponent),
  }).flatMap(([key, value]) => (value === undefined ? [] : `;${key}=${value}`))
  // In JSON, a time with omitzero behaves as a pointer does.
  const pointer = options.includes('omitzero') ? '*' : ''
  return `${name}${isOptional ? '?' : ''}:${pointer}${type}${marks.join('')}`
}
