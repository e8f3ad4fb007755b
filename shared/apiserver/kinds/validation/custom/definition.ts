import { dns1035Label } from '../../../../cel/library/named-formats.ts'
import { isJsonObject } from '../../../../json.ts'
import { objectAt } from '../../../fields.ts'
import type { KindCheck, ObjectField } from '../field.ts'
import { dnsSubdomainErrors } from '../names.ts'
import { internal } from '../printed.ts'
import { getRules } from './compile.ts'
import { INT_OR_STRING, LIST_TYPE, MAP_KEYS, RULES } from './node.ts'
import { getPattern } from './strings.ts'

const APPROVAL = 'api-approved.kubernetes.io'

export const checkDefinition: KindCheck = (definition, old, { cluster }) => {
  const [metadata, spec] = [definition.at('metadata'), definition.at('spec')]
  const [group, names] = [spec.at('group'), spec.at('names')]
  if (!old.isSet && metadata.at('name').text !== `${names.at('plural').text}.${group.text}`) {
    metadata.at('name').ifFilled?.invalid('must be spec.names.plural+"."+spec.group')
  }
  const isDomain = group.passes(() => group.require()?.satisfies(dnsSubdomainErrors))
  if (isDomain && !group.text.includes('.'))
    group.invalid('should be a domain with at least one dot')
  spec.at('scope').require()?.oneOf('Cluster', 'Namespaced')
  checkVersions(spec.at('versions'))
  checkNames(names)
  if (old.isSet) checkUpdate(definition, old)
  for (const schema of getSchemas(spec)) checkDefinedSchema(schema, cluster.minor)
  const stored = definition.at('status').at('storedVersions')
  if (!stored.isFilled) stored.invalid('must have at least one stored version')
  if (!old.isSet && /(^|\.)(k8s|kubernetes)\.io$/.test(group.text)) {
    metadata
      .at('annotations')
      .key(APPROVAL)
      .require(
        `protected groups must have approval annotation "${APPROVAL}", see https://github.com/kubernetes/enhancements/pull/1111`,
      )
  }
}

/** The API server prints whole versions in its internal form; their names stand for them here. */
function checkVersions(versions: ObjectField): void {
  const { items } = versions
  const names = items.map((version) => version.at('name').text)
  for (const version of items) {
    const schema = version.at('schema').at('openAPIV3Schema')
    if (!schema.isSet) schema.missing()
  }
  for (const version of items) version.at('name').satisfies(dns1035Label)
  if (new Set(names).size < names.length)
    versions.invalid('must contain unique version names', names)
  if (items.filter((version) => version.at('storage').isFilled).length !== 1) {
    versions.invalid('must have exactly one version marked as storage version', names)
  }
}

function checkNames(names: ObjectField): void {
  names.requireAll('plural', 'singular', 'kind', 'listKind')
  for (const name of ['plural', 'singular']) names.at(name).ifFilled?.satisfies(dns1035Label)
  for (const name of ['kind', 'listKind']) names.at(name).ifFilled?.satisfies(kindErrors)
  for (const name of names.at('shortNames').items) name.satisfies(dns1035Label)
  if (names.at('listKind').equals(names.at('kind')))
    names.at('listKind').ifFilled?.invalid('kind and listKind may not be the same')
  for (const name of names.at('categories').items) name.satisfies(dns1035Label)
}

export function kindErrors(kind: string): string[] {
  return dns1035Label(kind.toLowerCase()).map(
    (error) => `may have mixed case, but should otherwise match: ${error}`,
  )
}

/** A schema that all versions share is reported at `spec.validation`, where v1beta1 had it. */
function getSchemas(spec: ObjectField): ObjectField[] {
  const schemas = spec
    .at('versions')
    .items.map((version) => version.at('schema').at('openAPIV3Schema'))
  const [first] = schemas
  const isShared = first !== undefined && schemas.every((schema) => schema.equals(first))
  return (isShared ? [first.movedTo('spec.validation.openAPIV3Schema')] : schemas).filter(
    ({ isSet }) => isSet,
  )
}

function checkUpdate(definition: ObjectField, old: ObjectField): void {
  const [spec, before] = [definition.at('spec'), old.at('spec')]
  spec.at('scope').immutable(before.at('scope'))
  spec.at('names').at('kind').immutable(before.at('names').at('kind'))
  spec.at('group').immutable(before.at('group'))
  spec.at('names').at('plural').immutable(before.at('names').at('plural'))
  const served = spec.at('versions').column('name')
  for (const stored of definition.at('status').at('storedVersions').items) {
    const name = stored.text
    if (served.has(name)) continue
    stored.invalid(
      `missing from spec.versions; ${name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${name} and removes ${name} from status.storedVersions`,
    )
  }
}

const ROOT = 'at the root'
const RULE = {
  Rule: '',
  Message: '',
  MessageExpression: '',
  Reason: null,
  FieldPath: '',
  OptionalOldSelf: null,
}

/** The `openAPIV3Schema` of a CRD has to be structural, and its rules have to compile. */
function checkDefinedSchema(root: ObjectField, minor: number): void {
  const isSound = root.passes(() => {
    visit(root, checkStructural)
    visit(root, checkKeywords)
  })
  if (isSound) visit(root, (schema, where) => checkRules(schema, where === ROOT, minor))
}

function visit(
  schema: ObjectField,
  check: (each: ObjectField, where: string) => void,
  where = ROOT,
): void {
  if (!isJsonObject(schema.value)) return
  check(schema, where)
  visit(schema.at('items'), check, 'for specified array items')
  const members = [
    schema.at('additionalProperties'),
    ...schema.at('properties').entries.map(([, each]) => each),
  ]
  for (const member of members) visit(member, check, 'for specified object fields')
}

function checkStructural(schema: ObjectField, where: string): void {
  const type = schema.at('type')
  if (type.text === 'array' && !schema.has('items')) schema.at('items').missing('must be specified')
  const pattern = schema.has('pattern') && getPattern(objectAt(schema.value))
  if (typeof pattern === 'string')
    schema.at('pattern').invalid(`must be a valid regular expression, but isn't: ${pattern}`)
  if (!schema.has(INT_OR_STRING) && !schema.has('x-kubernetes-preserve-unknown-fields'))
    type.require(`must not be empty ${where}`)
  if (where === ROOT && type.text !== 'object') type.ifFilled?.invalid('must be object at the root')
}

function checkKeywords(schema: ObjectField): void {
  schema.at('type').ifFilled?.oneOf('array', 'boolean', 'integer', 'number', 'object', 'string')
  schema.at('$ref').ifSet?.forbidden('$ref is not supported')
  schema
    .at('uniqueItems')
    .ifFilled?.forbidden(
      'uniqueItems cannot be set to true since the runtime complexity becomes quadratic',
    )
  const others = schema.at('additionalProperties')
  if (schema.at('properties').isFilled && others.value !== true)
    others.ifSet?.forbidden('additionalProperties and properties are mutual exclusive')
  schema.at(LIST_TYPE).ifSet?.oneOf('atomic', 'set', 'map')
  if (schema.at(LIST_TYPE).text === 'map')
    schema.at(MAP_KEYS).require(`must not be empty if ${LIST_TYPE} is map`)
  for (const rule of schema.at(RULES).items) rule.at('rule').require('rule is not specified')
}

function checkRules(schema: ObjectField, isRoot: boolean, minor: number): void {
  const compiled = getRules(objectAt(schema.value), isRoot, minor)
  for (const [index, rule] of schema.at(RULES).items.entries()) {
    const { program, message } = compiled[index] ?? {}
    if (typeof program === 'string') rule.at('rule').invalid(program, internal(rule.value, RULE))
    else if (typeof message === 'string')
      rule
        .at('messageExpression')
        .invalid(`messageExpression ${message}`, internal(rule.value, RULE))
  }
}
