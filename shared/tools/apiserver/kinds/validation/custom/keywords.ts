import { objectAt } from '../../../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../../../json.ts'
import { memberSchema, PRESERVE } from '../../../../../schema/custom.ts'
import type { ChainContext } from '../../../context.ts'
import type { ObjectField } from '../field.ts'
import { internal } from '../printed.ts'
import { getRules } from './compile.ts'
import {
  EMBEDDED,
  followPath,
  INT_OR_STRING,
  LIST_TYPE,
  MAP_KEYS,
  MAP_TYPE,
  RULES,
  visitNodes,
} from './node.ts'
import { checkOpenApiAlone } from './openapi.ts'
import { checkEmbedded } from './resource.ts'
import { RuleRun } from './rules.ts'
import { hasCelType } from './self.ts'
import { checkStructural, getBranches, requireType } from './structural.ts'

const UNSUPPORTED = [
  'id',
  'additionalItems',
  'patternProperties',
  'definitions',
  'dependencies',
  '$ref',
]
const RESOURCE_FIELDS = ['apiVersion', 'kind', 'metadata']
const REASONS = ['Duplicate', 'Forbidden', 'Invalid', 'Required'].map((each) => `FieldValue${each}`)
const RULE = {
  Rule: '',
  Message: '',
  MessageExpression: '',
  Reason: null,
  FieldPath: '',
  OptionalOldSelf: null,
}

/** A schema inside a CRD's `openAPIV3Schema`, with what follows from where it stands. */
interface Subschema {
  schema: ObjectField
  /** The member of the root that it describes, if that is one of `RESOURCE_FIELDS`. */
  topLevel?: string | undefined
  /** The outermost list around it whose items cannot be paired with the stored ones. */
  unpaired?: string | undefined
}

/** The `openAPIV3Schema` of a CRD has to be structural, with valid defaults and rules that compile. */
export function checkDefinedSchema(root: ObjectField, context: ChainContext): void {
  root.at('nullable').ifFilled?.forbidden('nullable cannot be true at the root')
  const all = [...getSubschemas({ schema: root }, true)]
  const isSound = root.passes(() => {
    const isReadable = !all.some(({ schema }) => isUnreadable(schema))
    if (isReadable && root.passes(() => checkStructural(root, context.cluster.minor)))
      checkDefaults(root.holding({ ...objectAt(root.value), [EMBEDDED]: true }), context)
    all.forEach(checkKeywords)
  })
  if (!isSound) return
  if (all.some(({ schema }) => schema.has('$schema')))
    root.invalid("OpenAPIV3Schema 'schema' is not supported", '')
  const ruled = all.filter(({ schema }) => schema.has(RULES))
  for (const each of ruled) checkCompiles(each, each.schema === root, context)
  if (ruled.length > 0)
    context.assumeValid(
      `the ${RULES} of the CustomResourceDefinition are within the API server's budget: their cost is not estimated`,
    )
}

function* getSubschemas(outer: Subschema, isRoot = false): Iterable<Subschema> {
  const { schema, topLevel, unpaired } = outer
  if (!isJsonObject(schema.value)) return
  if (schema.has('additionalProperties'))
    yield* getSubschemas({ ...outer, schema: schema.at('additionalProperties') })
  for (const [name, member] of schema.has('properties') ? schema.at('properties').entries : []) {
    const within = isRoot && RESOURCE_FIELDS.includes(name) ? name : topLevel
    yield* getSubschemas({ schema: member, topLevel: within, unpaired })
  }
  for (const branch of getBranches(schema)) yield* getSubschemas({ ...outer, schema: branch })
  if (schema.has('items')) {
    const list = schema.at(LIST_TYPE).text === 'map' ? undefined : schema.path
    yield* getSubschemas({ schema: schema.at('items'), topLevel, unpaired: unpaired ?? list })
  }
  yield outer
}

/** The API server looks at the structure of a schema only if it has none of these. */
function isUnreadable({ value }: ObjectField): boolean {
  const schema = objectAt(value)
  return (
    schema[PRESERVE] === false ||
    Array.isArray(schema.items) ||
    '$schema' in schema ||
    UNSUPPORTED.some((keyword) => keyword in schema)
  )
}

function checkKeywords({ schema, topLevel }: Subschema): void {
  const type = schema.at('type')
  type.ifFilled?.oneOf('array', 'boolean', 'integer', 'number', 'object', 'string')
  if (topLevel) schema.at('default').ifSet?.forbidden(`must not be set in top-level ${topLevel}`)
  for (const keyword of UNSUPPORTED)
    if (schema.has(keyword)) schema.at(keyword).forbidden(`${keyword} is not supported`)
  if (type.text === 'null')
    type.forbidden('type cannot be set to null, use nullable as an alternative')
  const { items, additionalProperties: others, [PRESERVE]: isOpen } = objectAt(schema.value)
  if (Array.isArray(items))
    schema.at('items').forbidden('items must be a schema object and not an array')
  if (schema.has('uniqueItems'))
    schema
      .at('uniqueItems')
      .forbidden('uniqueItems cannot be set to true since the runtime complexity becomes quadratic')
  if (schema.has('properties') && (others ?? true) !== true)
    schema
      .at('additionalProperties')
      .forbidden('additionalProperties and properties are mutual exclusive')
  if (isOpen === false) schema.at(PRESERVE).invalid('must be true or undefined')
  if (schema.has(MAP_TYPE)) {
    requireType(schema, 'object', `${MAP_TYPE} is specified`)
    schema.at(MAP_TYPE).oneOf('atomic', 'granular')
  }
  if (schema.has(LIST_TYPE) || schema.has(MAP_KEYS)) checkList(schema)
  if (schema.has(RULES)) for (const rule of schema.at(RULES).items) checkRule(rule, schema)
}

function checkList(schema: ObjectField): void {
  const [kind, items] = [schema.at(LIST_TYPE), schema.at('items')]
  if (kind.isSet) requireType(schema, 'array', `${LIST_TYPE} is specified`)
  if (kind.text === 'set' && schema.at('type').text === 'array') {
    const [type, detail] = [
      items.at('type').text,
      `must be atomic as item of a list with ${LIST_TYPE}=set`,
    ]
    if (type === 'array' && items.at(LIST_TYPE).text !== 'atomic')
      items.at(LIST_TYPE).ifSet?.invalid(detail)
    if (type === 'object' && items.at(MAP_TYPE).text !== 'atomic')
      items.at(MAP_TYPE).invalid(detail, items.at(LIST_TYPE).value)
  }
  kind.ifSet?.oneOf('atomic', 'set', 'map')
  const detail = `must be map if ${MAP_KEYS} is non-empty`
  if (kind.text === 'map') checkMapKeys(schema.at(MAP_KEYS), items)
  else if (schema.has(MAP_KEYS)) kind.isSet ? kind.invalid(detail) : kind.missing(detail)
  if (kind.text === 'map' || kind.text === 'set')
    items.at('nullable').ifFilled?.forbidden(`cannot be nullable when ${LIST_TYPE} is ${kind.text}`)
}

function checkMapKeys(keys: ObjectField, items: ObjectField): void {
  keys.require(`must not be empty if ${LIST_TYPE} is map`)
  if (!items.isSet) items.missing(`must have a schema if ${LIST_TYPE} is map`)
  const [type, inMap] = [items.at('type'), `if parent array's ${LIST_TYPE} is map`]
  if (items.isSet && type.text !== 'object') type.invalid(`must be object ${inMap}`, type.text)
  const members = keys.texts.map((name) => [name, items.at('properties').key(name)] as const)
  const seen = new Set<string>()
  for (const [name, member] of type.text === 'object' ? members : []) {
    if (!member.isSet) keys.invalid('entries must all be names of item properties')
    if (['array', 'object'].includes(member.at('type').text))
      member.at('type').invalid(`must be a scalar type ${inMap}`, 'object')
    if (seen.has(name)) keys.invalid('must not contain duplicate entries')
    seen.add(name)
  }
  const [required, isKey] = [new Set(items.at('required').texts), `this property is in ${MAP_KEYS}`]
  for (const [name, member] of members) {
    if (member.isSet && !required.has(name) && !member.has('default'))
      member.at('default').missing(`${isKey}, so it must have a default or be a required property`)
    member.at('nullable').ifFilled?.forbidden(`${isKey}, so it cannot be nullable`)
  }
}

function checkRule(rule: ObjectField, schema: ObjectField): void {
  const [source, message] = [rule.at('rule'), rule.at('message')]
  const isBlank = ({ text }: ObjectField) => text !== '' && text.trim() === ''
  const hasBreak = ({ text }: ObjectField) => /[\n\r]/.test(text.trim())
  if (source.text.trim() === '') source.missing('rule is not specified')
  else if (isBlank(message)) message.invalid('must be non-empty if specified')
  else if (hasBreak(message)) message.invalid('must not contain line breaks')
  else if (hasBreak(source))
    message.require('message must be specified if rule contains line breaks')
  if (isBlank(rule.at('messageExpression')))
    rule.at('messageExpression').missing('messageExpression must be non-empty if specified')
  rule.at('reason').ifSet?.oneOf(...REASONS)
  const path = rule.at('fieldPath')
  if (isBlank(path)) path.invalid('must be non-empty if specified')
  if (path.isFilled && typeof followPath(objectAt(schema.value), path.text) === 'string')
    path.invalid('must be a valid path')
}

function checkCompiles(
  { schema, unpaired }: Subschema,
  isRoot: boolean,
  context: ChainContext,
): void {
  const written = objectAt(schema.value)
  if (!hasCelType(written)) {
    const cause = 'unable to convert structural schema to CEL declarations'
    schema
      .at(RULES)
      .report(
        'Internal error',
        `internal error: failed to construct type information for ${RULES} rules: ${cause}`,
      )
    return
  }
  const compiled = getRules(written, isRoot, context.cluster.minor)
  for (const [index, rule] of schema.at(RULES).items.entries()) {
    const { program, message, isTransition } = compiled[index] ?? {}
    if (typeof program === 'string') rule.at('rule').invalid(program, internal(rule.value, RULE))
    else if (typeof message === 'string')
      rule
        .at('messageExpression')
        .invalid(`messageExpression ${message}`, internal(rule.value, RULE))
    if (!isTransition)
      rule.at('optionalOldSelf').ifSet?.invalid('may not be set if oldSelf is not used in rule')
    else if (unpaired)
      rule
        .at('rule')
        .invalid(
          `oldSelf cannot be used on the uncorrelatable portion of the schema within ${unpaired}`,
        )
  }
}

/** The API server does not look at defaults below `additionalProperties`. */
function checkDefaults(field: ObjectField, context: ChainContext, isInMetadata = false): void {
  const schema = objectAt(field.value)
  if (field.has('default')) {
    // For a default, the API server goes by `type` alone.
    const node = { field: field.at('default'), schema: { ...schema, [INT_OR_STRING]: false } }
    if (!isInMetadata && hasUnknownFields(node.field.value, schema))
      node.field.invalid('must not have unknown fields')
    const isValid =
      field.passes(() => visitNodes(node, checkEmbedded)) &&
      field.passes(() => checkOpenApiAlone(node, context.cluster.minor))
    if (isValid) new RuleRun(context).check(node)
  }
  if (field.has('items')) checkDefaults(field.at('items'), context, isInMetadata)
  for (const [name, member] of field.has('properties') ? field.at('properties').entries : [])
    checkDefaults(member, context, isInMetadata || (name === 'metadata' && field.has(EMBEDDED)))
}

function hasUnknownFields(value: JsonValue, schema: JsonObject, isInOpenList = false): boolean {
  const isOpen = isInOpenList || schema[PRESERVE] === true
  if (Array.isArray(value))
    return value.some((item) => hasUnknownFields(item, objectAt(schema, 'items'), isOpen))
  return Object.entries(objectAt(value)).some(([name, member]) => {
    if (schema[EMBEDDED] && RESOURCE_FIELDS.includes(name)) return false
    const known = memberSchema(schema, name)
    return known ? hasUnknownFields(member, known) : !isOpen
  })
}
