import { isJsonObject } from '../../../../json.ts'
import { objectAt } from '../../../fields.ts'
import type { ObjectField } from '../field.ts'
import { internal } from '../printed.ts'
import { rulesOf } from './compile.ts'
import { INT_OR_STRING, LIST_TYPE, MAP_KEYS, RULES } from './node.ts'
import { patternOf } from './strings.ts'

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
export function checkDefinedSchema(root: ObjectField, minor: number): void {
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
  const pattern = schema.has('pattern') && patternOf(objectAt(schema.value))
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
  const compiled = rulesOf(objectAt(schema.value), isRoot, minor)
  for (const [index, rule] of schema.at(RULES).items.entries()) {
    const { program, message } = compiled[index] ?? {}
    if (typeof program === 'string') rule.at('rule').invalid(program, internal(rule.value, RULE))
    else if (typeof message === 'string')
      rule
        .at('messageExpression')
        .invalid(`messageExpression ${message}`, internal(rule.value, RULE))
  }
}
