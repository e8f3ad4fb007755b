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
import { NotModelled } from '../../newer.ts'
import { ObjectField } from '../field.ts'
import { quoted } from '../printed.ts'
import { childNodes, INT_OR_STRING, isUnchanged, type SchemaNode } from './node.ts'
import { getFormat, getPattern } from './strings.ts'

export function checkOpenApi(node: SchemaNode, minor: number): void {
  if (isUnchanged(node)) return
  const { field, schema } = node
  checkType(node)
  if (field.isSet) checkCombinations(node, minor)
  if (typeof field.value === 'string') checkString(node)
  if (!Number.isNaN(getNumber(field.value))) {
    if (minor >= 36) checkRanges(node)
    requireComparableBounds(node, minor)
    checkNumber(node)
  }
  const choices = listAt(schema, 'enum')
  if (choices.length > 0 && !choices.some((choice) => equals(choice, field.value))) {
    field.unsupported(
      choices.map((choice) => (typeof choice === 'string' ? choice : goJson(choice))),
      field.value,
    )
  }
  if (isJsonObject(field.value))
    checkSize(field, 'properties', schema.minProperties, schema.maxProperties)
  for (const child of childNodes(node, 'dotted')) checkOpenApi(child, minor)
  if (Array.isArray(field.value)) checkSize(field, 'items', schema.minItems, schema.maxItems)
  for (const name of isJsonObject(field.value) ? stringsAt(schema, 'required') : []) {
    if (fieldAt(field.value, name) === undefined) field.at(name).missing()
  }
}

/** Validates a value as a document of its own, so that the details of errors name its fields from there. */
export function checkOpenApiAlone(node: SchemaNode, minor: number): void {
  const { path, value } = node.field
  const field = new ObjectField(value)
  checkOpenApi({ ...node, field }, minor)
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

const MAX_FLOAT32 = 3.4028235e38

/** A number and its bounds must fit the type and the format of their schema. */
function checkRanges({ field, schema }: SchemaNode): void {
  const format = stringAt(schema, 'format')
  const formats = schema.type === 'integer' ? ['int32', 'int64'] : ['float']
  const expected = `${schema.type} ${formats.includes(format) ? `with format ${format}` : '(default format)'}`
  // Bounds are stored as floats, so the largest int64 is rounded out of its range.
  const numbers = {
    Checked: field.value,
    MultipleOf: getNumber(schema.multipleOf),
    'Minimum boundary': getNumber(schema.minimum),
    'Maximum boundary': getNumber(schema.maximum),
  }
  for (const [name, value] of Object.entries(numbers))
    if (isOutOfRange(value, schema))
      field.movedTo('').invalid(`${name} value must be of type ${expected} in ${field.path}`, '')
}

function isOutOfRange(value: JsonValue, { type, format }: JsonObject): boolean {
  const number = getNumber(value)
  if (type === 'number') return format === 'float' && Math.abs(number) > MAX_FLOAT32
  if (type !== 'integer' || Number.isNaN(number)) return false
  if (format === 'int32') return number !== (number | 0)
  return typeof value !== 'bigint' && (!Number.isInteger(number) || Math.abs(number) >= 2 ** 63)
}

/**
 * The API server converts a bound to an int64 before it compares an integer with it. If that
 * overflows, Go gives the smallest int64 on amd64 and the largest on arm64.
 */
function requireComparableBounds({ field, schema }: SchemaNode, minor: number): void {
  if (getType(field.value) !== 'integer') return
  for (const name of ['multipleOf', 'minimum', 'maximum']) {
    const bound = getNumber(schema[name])
    const isRefused = minor >= 36 && isOutOfRange(bound, schema)
    if (bound >= 2 ** 63 && !isRefused)
      throw new NotModelled(`the ${name} of ${field.path}, which overflows an int64,`, minor)
  }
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
function checkCombinations({ field, schema }: SchemaNode, minor: number): void {
  const must = (what: string) => field.movedTo('').invalid(`${quoted(field.path)} must ${what}`, '')
  const tried = (keyword: string) => {
    const errors = objectsAt(schema, keyword).map((branch) => errorsUnder(branch, field, minor))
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
  if (isJsonObject(schema.not) && errorsUnder(schema.not, field, minor).length === 0)
    must('not validate the schema (not)')
}

function errorsUnder(
  schema: JsonObject,
  { value, path }: ObjectField,
  minor: number,
): FieldError[] {
  const field = new ObjectField(value, path)
  checkOpenApi({ field, schema }, minor)
  return field.errors
}
