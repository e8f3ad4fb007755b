import { runeCount } from '../../../../../cel/code-points.ts'
import { equals } from '../../../../../cel/run/equality.ts'
import { fieldAt, listAt, objectsAt, stringAt, stringsAt } from '../../../../../json/fields.ts'
import {
  goJson,
  isJsonObject,
  JsonDouble,
  type JsonObject,
  type JsonValue,
} from '../../../../../json.ts'
import type { FieldError } from '../../../status.ts'
import { ObjectField } from '../field.ts'
import { quoted } from '../printed.ts'
import { childNodes, INT_OR_STRING, isUnchanged, type SchemaNode } from './node.ts'
import { getFormat, getPattern } from './strings.ts'

export function checkOpenApi(node: SchemaNode): void {
  if (isUnchanged(node)) return
  const { field, schema } = node
  checkType(node)
  if (field.isSet) checkCombinations(node)
  if (typeof field.value === 'string') checkString(node)
  if (!Number.isNaN(getNumber(field.value))) checkNumber(node)
  const choices = listAt(schema, 'enum')
  if (choices.length > 0 && !choices.some((choice) => equals(choice, field.value))) {
    field.unsupported(
      choices.map((choice) => (typeof choice === 'string' ? choice : goJson(choice))),
      field.value,
    )
  }
  if (isJsonObject(field.value))
    checkSize(field, 'properties', schema.minProperties, schema.maxProperties)
  for (const child of childNodes(node, 'dotted')) checkOpenApi(child)
  if (Array.isArray(field.value)) checkSize(field, 'items', schema.minItems, schema.maxItems)
  for (const name of isJsonObject(field.value) ? stringsAt(schema, 'required') : []) {
    if (fieldAt(field.value, name) === undefined) field.at(name).missing()
  }
}

/** Validates a value as a document of its own, so that the details of errors name its fields from there. */
export function checkOpenApiAlone(node: SchemaNode): void {
  const { path, value } = node.field
  const field = new ObjectField(value)
  checkOpenApi({ ...node, field })
  node.field.adopt(
    field.errors.map((error) => ({
      ...error,
      path: error.path === '<nil>' ? path : `${path}.${error.path}`,
    })),
  )
}

/** NaN for anything but a number, so that every comparison with a missing bound is false. */
function getNumber(value: JsonValue | undefined): number {
  if (value instanceof JsonDouble) return value.value
  return typeof value === 'number' || typeof value === 'bigint' ? Number(value) : Number.NaN
}

function getType(value: JsonValue): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (typeof value === 'bigint' || Number.isInteger(value)) return 'integer'
  return value instanceof JsonDouble ? 'number' : typeof value
}

function should(field: ObjectField, what: string, shown = field.value): void {
  field.invalid(`${field.path} in body should ${what}`, shown)
}

function wrongType(field: ObjectField, expected: string, found: string): void {
  const detail = `${field.path} in body must be of type ${expected}: ${quoted(found)}`
  field.report('Invalid value', detail, found, { isWrongType: true })
}

function checkType({ field, schema }: SchemaNode): void {
  const expected = schema[INT_OR_STRING] ? 'integer,string' : stringAt(schema, 'type')
  const found = getType(field.value)
  if (expected === '' || expected.includes(found) || (found === 'null' && schema.nullable)) return
  if (found === 'integer' && expected === 'number') return
  if (expected.includes('integer') && Number.isSafeInteger(getNumber(field.value))) return
  wrongType(field, expected, found)
}

function checkString({ field, schema }: SchemaNode): void {
  const length = runeCount(field.text)
  if (length > getNumber(schema.maxLength)) field.tooLong(getNumber(schema.maxLength))
  else if (length < getNumber(schema.minLength))
    should(field, `be at least ${schema.minLength} chars long`)
  else if (schema.pattern) {
    const pattern = getPattern(schema)
    if (typeof pattern === 'string' || !pattern.test(field.text))
      should(field, `match '${schema.pattern}'`)
  }
  if (getFormat(schema)?.(field.text) === false)
    wrongType(field, stringAt(schema, 'format'), field.text)
}

/** The relative error that `multipleOf` tolerates in a quotient of floats. */
const EPSILON = 1e-9

function checkNumber({ field, schema }: SchemaNode): void {
  const value = getNumber(field.value)
  // The API server cuts the fraction off a bound before it compares an integer with it.
  const isCut = getType(field.value) === 'integer'
  const bound = (name: string) =>
    isCut ? Math.trunc(getNumber(schema[name])) : getNumber(schema[name])
  const [factor, least, most] = [bound('multipleOf'), bound('minimum'), bound('maximum')]
  const times = Math.abs(value / factor)
  const tolerance = Number.isInteger(value) && Number.isInteger(factor) ? 0 : EPSILON * times
  if (factor <= 0)
    field.invalid(
      `factor MultipleOf declared for ${field.path} must be positive: ${factor}`,
      factor,
    )
  else if (Math.abs(times - Math.round(times)) > tolerance)
    should(field, `be a multiple of ${factor}`)
  if (schema.exclusiveMinimum && value <= least) should(field, `be greater than ${least}`)
  else if (value < least) should(field, `be greater than or equal to ${least}`)
  if (schema.exclusiveMaximum && value >= most) should(field, `be less than ${most}`)
  else if (value > most) should(field, `be less than or equal to ${most}`)
}

function checkSize(field: ObjectField, noun: string, least?: JsonValue, most?: JsonValue): void {
  const { size } = field
  if (size < getNumber(least)) should(field, `have at least ${least} ${noun}`, size)
  if (size > getNumber(most))
    field.report('Too many', `must have at most ${most} ${most === 1 ? 'item' : 'items'}`, size)
}

/** `anyOf`, `oneOf`, `allOf` and `not`. Where no alternative fits, the errors of the first are shown. */
function checkCombinations({ field, schema }: SchemaNode): void {
  const must = (what: string) => field.movedTo('').invalid(`${quoted(field.path)} must ${what}`, '')
  const tried = (keyword: string) => {
    const errors = objectsAt(schema, keyword).map((branch) => errorsUnder(branch, field))
    const valid = errors.filter(({ length }) => length === 0).length
    return { errors, valid, isFailed: errors.length > 0 && valid === 0 }
  }
  const [anyOf, oneOf, allOf] = [tried('anyOf'), tried('oneOf'), tried('allOf')]
  if (anyOf.isFailed) {
    must('validate at least one schema (anyOf)')
    field.adopt(anyOf.errors[0] ?? [])
  }
  if (oneOf.isFailed || oneOf.valid > 1) {
    must(
      `validate one and only one schema (oneOf). Found ${oneOf.isFailed ? 'none valid' : `${oneOf.valid} valid alternatives`}`,
    )
    if (oneOf.isFailed) field.adopt(oneOf.errors[0] ?? [])
  }
  field.adopt(allOf.errors.flat())
  if (allOf.valid < allOf.errors.length)
    must(`validate all the schemas (allOf)${allOf.isFailed ? '. None validated' : ''}`)
  if (isJsonObject(schema.not) && errorsUnder(schema.not, field).length === 0)
    must('not validate the schema (not)')
}

function errorsUnder(schema: JsonObject, { value, path }: ObjectField): FieldError[] {
  const field = new ObjectField(value, path)
  checkOpenApi({ field, schema })
  return field.errors
}
