import { valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { builtInType } from '#shared/schema/built-in.ts'
import type { GoField, GoType } from '#shared/schema/go/types.ts'

export const JSON_TYPES = ['string', 'int', 'double', 'bool', 'list', 'map', 'null'] as const

export type JsonType = (typeof JSON_TYPES)[number]

/**
 * What Kubernetes allows in a string. None of these has a wildcard or a line break, and a `word`
 * is no quantity or duration either.
 */
export type StringForm = 'word' | 'name' | 'quantity'

/** What the API server guarantees about a value. A narrower type needs fewer tests in CEL. */
export interface FieldType {
  types: readonly JsonType[]
  form?: StringForm | undefined
  /** True if the field is present in every valid parent object. */
  isRequired?: boolean
  /** Undefined for a field that this type does not have. */
  getField?: (name: string) => FieldType | undefined
  /** The items of a list, or the values of a map. */
  getItems?: () => FieldType
  keyForm?: StringForm | undefined
  /** It is a verb, an API group or a resource in the rule of a role. */
  isRbacGrant?: boolean
  /**
   * Present for a value without a schema. Records the types that a use of the value expects, given
   * the types that are still `possible` at that point.
   */
  expect?: (expected: readonly JsonType[], possible: readonly JsonType[]) => void
}

export const ANY: FieldType = { types: JSON_TYPES }
export const TEXT: FieldType = { types: ['string'] }
export const NAME: FieldType = { ...TEXT, form: 'name' }
export const WORD: FieldType = { ...TEXT, form: 'word' }
export const INTEGER: FieldType = { types: ['int'] }

/** True if no schema says what the value is. */
export function isUntyped({ types }: FieldType): boolean {
  return types.length === JSON_TYPES.length
}

export function listOf(items: FieldType): FieldType {
  return { types: ['list'], getItems: () => items }
}

function mapOf(getItems: () => FieldType, keyForm?: StringForm): FieldType {
  return { types: ['map'], getItems, getField: getItems, keyForm }
}

export function required(type: FieldType): FieldType {
  return { ...type, isRequired: true }
}

/** A map with these fields in place of its own. */
export function withFields(type: FieldType, fields: Record<string, FieldType>): FieldType {
  const getField = (name: string) =>
    Object.hasOwn(fields, name) ? fields[name] : type.getField ? type.getField(name) : ANY
  return { ...type, types: ['map'], getField }
}

/** The type of a value that has any of the types. */
export function unite(all: readonly FieldType[]): FieldType {
  const [first = ANY] = all
  if (all.length < 2) return first
  const having = (...types: JsonType[]) =>
    all.filter((each) => types.some((type) => each.types.includes(type)))
  const shared = (forms: (StringForm | undefined)[]) =>
    new Set(forms).size === 1 ? forms[0] : forms.includes(undefined) ? undefined : 'name'
  return {
    types: JSON_TYPES.filter((type) => having(type).length > 0),
    form: shared(having('string').map(({ form }) => form)),
    keyForm: shared(having('map').map(({ keyForm }) => keyForm)),
    isRequired: all.every(({ isRequired }) => isRequired),
    isRbacGrant: having('string').every(({ isRbacGrant }) => isRbacGrant),
    getItems: () => unite(having('list', 'map').map(({ getItems }) => getItems?.() ?? ANY)),
    getField: (name) => {
      const fields = having('map').map(({ getField }) => (getField ? getField(name) : ANY))
      const found = fields.filter((each) => each !== undefined)
      if (found.length === 0) return undefined
      return { ...unite(found), ...(found.length < fields.length && { isRequired: false }) }
    },
  }
}

const LEAVES: Readonly<Record<string, FieldType>> = {
  string: TEXT,
  '[]byte': TEXT,
  bool: { types: ['bool'] },
  int32: INTEGER,
  int64: INTEGER,
  float64: { types: ['int', 'double'] },
  'intstr.IntOrString': { types: ['string', 'int'], form: 'name' },
  'resource.Quantity': { ...TEXT, form: 'quantity' },
}

const RBAC_GRANTS = listOf({ ...TEXT, isRbacGrant: true })

/** The fields that the API server's validation restricts more than their Go types do. */
const VALIDATED: Readonly<Record<string, FieldType>> = {
  'Container.name': required(NAME),
  'Container.image': required(TEXT),
  'EphemeralContainer.name': required(NAME),
  'EphemeralContainer.image': required(TEXT),
  'Volume.name': required(NAME),
  'VolumeMount.name': required(NAME),
  'ContainerPort.name': NAME,
  'ServicePort.name': NAME,
  'ServiceSpec.externalIPs': listOf(NAME),
  'Toleration.key': NAME,
  'Taint.key': required(NAME),
  'PodSpec.nodeSelector': mapOf(() => NAME, 'name'),
  'ConfigMap.data': mapOf(() => TEXT, 'name'),
  'Secret.data': mapOf(() => TEXT, 'name'),
  'PodSpec.serviceAccountName': NAME,
  'PodSpec.priorityClassName': NAME,
  'PodSpec.runtimeClassName': NAME,
  'PodSpec.nodeName': NAME,
  'PersistentVolumeClaimSpec.storageClassName': NAME,
  'IngressSpec.ingressClassName': NAME,
  'PolicyRule.verbs': required(RBAC_GRANTS),
  'PolicyRule.apiGroups': RBAC_GRANTS,
  'PolicyRule.resources': RBAC_GRANTS,
  'RoleRef.kind': required(WORD),
  'Subject.kind': required(WORD),
  'ObjectMeta.labels': mapOf(() => NAME, 'name'),
  'ObjectMeta.annotations': mapOf(() => TEXT, 'name'),
}

/** Validation refuses these lists if they are empty. Go writes any other empty one as null. */
const FILLED_LISTS = ['PodSpec.containers']

/** Manifests of these kinds often have no spec. */
const OPTIONAL_SPECS = ['Namespace.spec', 'Node.spec']

export function fromGoType(type: GoType): FieldType {
  if (type.form === 'union') return ANY
  if (type.form === 'leaf') return LEAVES[type.base] ?? ANY
  if (type.form !== 'struct') {
    const getItems = () => fromGoType(type.items)
    return type.form === 'map' ? mapOf(getItems) : { types: ['list'], getItems }
  }
  return {
    types: ['map'],
    keyForm: 'word',
    getField: (name) => {
      const field = type.fields().get(name)
      return field && fromGoField(`${type.name.replace(/.*\./, '')}.${name}`, field)
    },
  }
}

function fromGoField(path: string, { name, type, marks, isPointer, mayBeAbsent }: GoField) {
  if (Object.hasOwn(VALIDATED, path)) return VALIDATED[path]
  const plain = fromGoType(type)
  const own = marks.enum !== undefined && type.form === 'leaf' ? WORD : plain
  if (mayBeAbsent) return own
  const isNullable = isPointer || type.form === 'list' || type.form === 'map'
  if (isNullable && !FILLED_LISTS.includes(path)) return unite([own, { types: ['null'] }])
  const isSpec = name === 'spec' && !OPTIONAL_SPECS.includes(path)
  return marks.required !== undefined || isSpec ? required(own) : own
}

const OPEN_API_TYPES: Readonly<Record<string, readonly JsonType[]>> = {
  string: ['string'],
  integer: ['int'],
  number: ['int', 'double'],
  boolean: ['bool'],
  array: ['list'],
  object: ['map'],
}

/** The type that a schema of a CustomResourceDefinition gives. */
export function fromSchema(schema: unknown): FieldType {
  if (!isRecord(schema)) return ANY
  const named = Object.entries(OPEN_API_TYPES).find(([name]) => name === schema.type)?.[1]
  const types = schema['x-kubernetes-int-or-string'] === true ? (['string', 'int'] as const) : named
  if (types === undefined) return ANY
  const listed: unknown[] = Array.isArray(schema.required) ? schema.required : []
  const getItems = () => fromSchema(schema.items ?? schema.additionalProperties)
  const isClosed = isRecord(schema.properties) && !schema['x-kubernetes-preserve-unknown-fields']
  return {
    types: schema.nullable === true ? [...types, 'null'] : types,
    keyForm: isClosed ? 'name' : undefined,
    getItems,
    getField: (name) => {
      const own = valueAt(schema, 'properties', name)
      // A manifest may leave out a required field that has a default.
      const isRequired = listed.includes(name) && valueAt(own, 'default') === undefined
      return { ...(own === undefined ? getItems() : fromSchema(own)), isRequired }
    },
  }
}

/** The keys that `fromSchema` reads as they are. */
const SCHEMA_KEYS = [
  'type',
  'nullable',
  'required',
  'default',
  'x-kubernetes-int-or-string',
  'x-kubernetes-preserve-unknown-fields',
]

/** A schema with only what `fromSchema` reads. Descriptions make up most of the rest. */
export function reduceSchema(schema: unknown): unknown {
  if (!isRecord(schema)) return schema
  const kept: Record<string, unknown> = {}
  for (const key of SCHEMA_KEYS) if (schema[key] !== undefined) kept[key] = schema[key]
  for (const key of ['items', 'additionalProperties'])
    if (schema[key] !== undefined) kept[key] = reduceSchema(schema[key])
  if (isRecord(schema.properties)) {
    const fields = Object.entries(schema.properties)
    kept.properties = Object.fromEntries(fields.map(([name, own]) => [name, reduceSchema(own)]))
  }
  return kept
}

/** A whole object. `name` is the type of its name. */
export function withMetadata(type: FieldType, name: FieldType, isNamespaced: boolean): FieldType {
  const metadata = withFields(fromGoType(builtInType('meta/v1.ObjectMeta')), {
    name,
    namespace: isNamespaced ? required(NAME) : NAME,
  })
  const [apiVersion, kind] = [required(WORD), required(WORD)]
  return withFields(type, { apiVersion, kind, metadata: required(metadata) })
}
