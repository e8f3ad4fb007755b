import { objectAt } from '../../../../../json/fields.ts'
import { isJsonObject } from '../../../../../json.ts'
import { PRESERVE } from '../../../../../schema/custom.ts'
import { fieldErrorText } from '../../../status.ts'
import { ObjectField } from '../field.ts'
import { EMBEDDED, INT_OR_STRING, LIST_TYPE, MAP_KEYS, MAP_TYPE, RULES } from './node.ts'
import { getPattern } from './strings.ts'

// https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#specifying-a-structural-schema

const ROOT = 'at the root'
const MEMBER = 'for specified object fields'

/** The keywords that the API server ignores where a schema may have nothing else. */
function listIgnored(minor: number): string[] {
  return minor < 36 ? ['example', 'externalDocs'] : []
}

/** What the keywords that give structure must be inside `allOf`, `anyOf`, `oneOf` and `not`. */
const IN_BRANCHES = new Map(
  Object.entries({
    empty: ['type', 'title', 'description', MAP_KEYS, RULES],
    undefined: ['additionalProperties', 'default', LIST_TYPE, MAP_TYPE],
    false: ['nullable', PRESERVE, EMBEDDED, INT_OR_STRING],
  }).flatMap(([value, keywords]) => keywords.map((keyword) => [keyword, value] as const)),
)

/** The API server sorts these errors by their text. */
export function checkStructural(schema: ObjectField, minor: number): void {
  const root = new ObjectField(schema.value, schema.path)
  checkNode(root, ROOT, minor)
  for (const branch of getBranches(root)) checkDeclared(branch, root)
  schema.adopt(root.errors.sort((a, b) => (fieldErrorText(a) < fieldErrorText(b) ? -1 : 1)))
}

export function getBranches(schema: ObjectField): ObjectField[] {
  return ['not', 'allOf', 'oneOf', 'anyOf']
    .filter((keyword) => schema.has(keyword))
    .flatMap((keyword) => (keyword === 'not' ? schema.at(keyword) : schema.at(keyword).items))
}

/** The type that another keyword asks for. */
export function requireType(schema: ObjectField, expected: string, condition: string): void {
  const [type, detail] = [schema.at('type'), `must be ${expected} if ${condition}`]
  if (type.text !== expected) type.require(detail)?.invalid(detail)
}

function checkNode(schema: ObjectField, where: string, minor: number): void {
  if (!isJsonObject(schema.value)) return
  const type = schema.at('type')
  if (schema.has('items')) checkNode(schema.at('items'), 'for specified array items', minor)
  else if (type.text === 'array') schema.at('items').missing('must be specified')
  if (schema.has('properties'))
    for (const [, member] of schema.at('properties').entries) checkNode(member, MEMBER, minor)
  if (schema.has('additionalProperties'))
    checkNode(schema.at('additionalProperties'), MEMBER, minor)
  if (schema.has(INT_OR_STRING))
    for (const keyword of [PRESERVE, EMBEDDED])
      schema.at(keyword).ifFilled?.invalid(`must be false if ${INT_OR_STRING} is true`)
  checkValueRules(schema, minor, true)
  if (schema.has(EMBEDDED)) checkEmbedding(schema)
  else if (!schema.has(INT_OR_STRING) && !schema.has(PRESERVE))
    type.require(`must not be empty ${where}`)
  if (where === ROOT) checkRoot(schema, minor)
  if (where === ROOT || schema.has(EMBEDDED)) checkResourceFields(schema.at('properties'))
}

function checkEmbedding(schema: ObjectField): void {
  requireType(schema, 'object', `${EMBEDDED} is true`)
  schema.at('additionalProperties').ifSet?.forbidden(`must not be used if ${EMBEDDED} is set`)
  if (!schema.has(PRESERVE))
    schema.at('properties').require(`must not be empty if ${EMBEDDED} is true without ${PRESERVE}`)
}

function checkRoot(schema: ObjectField, minor: number): void {
  schema.at('additionalProperties').ifSet?.forbidden(`must not be used ${ROOT}`)
  if (schema.at('type').text !== 'object')
    schema.at('type').ifFilled?.invalid(`must be object ${ROOT}`)
  const metadata = schema.at('properties').key('metadata')
  const allowed = ['type', 'default', 'properties', ...listIgnored(minor)]
  if (
    metadata.keys.some((keyword) => !allowed.includes(keyword)) ||
    metadata.at('properties').keys.some((name) => name !== 'name' && name !== 'generateName')
  )
    metadata.forbidden(
      'must not specify anything other than name and generateName, but metadata is implicitly specified',
    )
}

function checkResourceFields(properties: ObjectField): void {
  const types = { apiVersion: 'string', kind: 'string', metadata: 'object' }
  for (const [name, expected] of Object.entries(types)) {
    const type = properties.key(name).ifSet?.at('type')
    if (type && type.text !== expected) type.invalid(`must be ${expected}`, type.text)
  }
}

/** An int-or-string may name its two types in `anyOf`, also within the first `allOf`. */
function checkValueRules(schema: ObjectField, minor: number, mayNameTypes: boolean): void {
  const pattern = schema.has('pattern') && getPattern(objectAt(schema.value))
  if (typeof pattern === 'string')
    schema.at('pattern').invalid(`must be a valid regular expression, but isn't: ${pattern}`)
  for (const branch of getBranches(schema)) {
    const place = branch.path.slice(schema.path.length)
    const isTypeList = mayNameTypes && namesBothTypes(schema.at('anyOf'), minor)
    if (!isTypeList || !place.startsWith('.anyOf'))
      checkBranch(branch, minor, mayNameTypes && place === '.allOf[0]')
  }
}

function namesBothTypes({ items }: ObjectField, minor: number): boolean {
  const isPlain = ({ keys }: ObjectField) =>
    keys.every((key) => key === 'type' || listIgnored(minor).includes(key))
  return (
    items.length === 2 &&
    items.map((each) => each.at('type').text).join() === 'integer,string' &&
    items.every(isPlain)
  )
}

function checkBranch(branch: ObjectField, minor: number, mayNameTypes = false): void {
  checkValueRules(branch, minor, mayNameTypes)
  if (branch.has('items')) checkBranch(branch.at('items'), minor)
  for (const [name, member] of branch.at('properties').entries) {
    checkBranch(member, minor)
    if (name === 'metadata') member.forbidden('must not be specified in a nested context')
  }
  for (const keyword of branch.keys) {
    const value = IN_BRANCHES.get(keyword)
    // The API server overlooks `additionalProperties: false`.
    const isOverlooked = keyword === 'additionalProperties' && branch.at(keyword).value === false
    if (value && !isOverlooked) branch.at(keyword).forbidden(`must be ${value} to be structural`)
  }
}

/** Whatever a branch of the root restricts has to be declared outside of it too. */
function checkDeclared(branch: ObjectField, schema: ObjectField): void {
  if (!branch.isSet) return
  if (!schema.isSet) {
    schema.missing(`because it is defined in ${branch.path}`)
    return
  }
  for (const inner of getBranches(branch)) checkDeclared(inner, schema)
  checkDeclared(branch.at('items'), schema.at('items'))
  for (const [name, member] of branch.at('properties').entries)
    checkDeclared(member, schema.at('properties').key(name))
}
