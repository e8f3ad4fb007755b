import {
  CelMap,
  type CelValue,
  Duration,
  getElements,
  isList,
  Message,
  Opaque,
  Optional,
  Timestamp,
  typeName,
  Uint,
} from '../../../cel/values.ts'
import { AdmissionError } from '../../../errors.ts'
import { objectAt, objectsAt } from '../../../json/fields.ts'
import { isJsonObject, JsonDouble, type JsonObject, type JsonValue } from '../../../json.ts'
import {
  checkConfiguration,
  checkedOperation,
  checkTypeNames,
  getJson,
} from '../../../schema/literals.ts'
import type { ExpressionInput } from '../expressions/activation.ts'
import { internalError } from '../status.ts'
import type { PolicyMutation } from './compile.ts'

/** The release from which a JSONPatch may have `Object` literals in a list or map. */
const NESTS_OBJECTS_SINCE = 37
const NOT_MARSHALLED = 'JSONPath valueExpression evaluated to a type that could not marshal to JSON'
const NOT_TYPED = 'error applying patch: failed to convert patch object to typed object'

/** A value that the API server cannot put into a patch. Its own message does not say what to do. */
export class UnconvertibleValue extends AdmissionError {
  readonly advice: string

  constructor(message: string, advice: string) {
    super('PATCH_INVALID', message)
    this.advice = advice
  }
}

/** The operations of a `list(JSONPatch)`. Throws `PATCH_INVALID`. */
export function readOperations(
  value: CelValue,
  input: ExpressionInput,
  minor: number,
): JsonObject[] {
  const operations = objectsAt(getJson(value))
  const rules = strayRules(input, 'JSONPatch')
  return (getElements(value) ?? [value]).map((item, index) => {
    const operand = checkedOperation(item).fields.get('value') ?? null
    checkOperand(operand, rules, minor)
    const large = operand instanceof Message ? Number : String
    const { from, ...rest } = objectAt(throughProtobuf(operations[index] ?? null, large))
    return { op: '', path: '', ...(from && { from }), ...rest }
  })
}

function checkOperand(value: CelValue, rules: StrayRules, minor: number): void {
  if (value instanceof Message) checkTypeNames(value)
  const stray = strayInValue(value, rules)
  if (stray) throw new UnconvertibleValue(`${NOT_MARSHALLED}: ${stray.cause}`, stray.advice)
  if (minor >= NESTS_OBJECTS_SINCE || !hasNestedObject(value)) return
  throw internalError(
    `before 1.${NESTS_OBJECTS_SINCE} the API server panics and drops the connection when the value of a JSONPatch is a list or map of Object literals; write them as maps`,
  )
}

/** The fields that an `Object{…}` sets. Throws `PATCH_INVALID`. */
export function toApplyConfiguration(value: CelValue, input: ExpressionInput): JsonObject {
  const configuration = objectAt(getJson(value))
  checkConfiguration(value)
  const stray = strayInObject(value, strayRules(input, 'ApplyConfiguration'))
  if (stray) throw new UnconvertibleValue(`${NOT_TYPED}: ${stray.cause}`, stray.advice)
  return configuration
}

/** A `google.protobuf.Value` has only doubles: `2.0` is written `2`, and a large integer does not fit. */
function throughProtobuf(value: JsonValue, large: (integer: bigint) => JsonValue): JsonValue {
  if (typeof value === 'bigint') return large(value)
  if (value instanceof JsonDouble) return value.value
  if (Array.isArray(value)) return value.map((each) => throughProtobuf(each, large))
  if (!isJsonObject(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, throughProtobuf(each, large)]),
  )
}

// Some values pass the type checker and look like JSON, yet the API server cannot make a patch of
// them.

interface Stray {
  cause: string
  advice: string
}

interface StrayRules {
  isFromInput(list: CelValue[]): boolean
  patchType: PolicyMutation['patchType']
}

const ADVICE = {
  text: 'write the value as a string or an int',
  key: 'the keys of a map have to be strings',
  absent: 'leave the field out, or make it optional with ?',
  nested: 'inside an Object literal, a map or list cannot hold another; use nested Object literals',
}

/** The first part of a JSONPatch's value that has no JSON form. */
function strayInValue(written: CelValue, rules: StrayRules): Stray | undefined {
  const value = unwrapped(written)
  if (value === undefined) return { cause: 'optional.none() dereference', advice: ADVICE.absent }
  if (value instanceof Message) return strayInObject(value, rules)
  if (value instanceof Opaque || isNotFinite(value)) {
    const type = typeName(value).replace(/.*\./, '')
    return {
      cause: `type conversion error from '${type}' to '*structpb.Value'`,
      advice: ADVICE.text,
    }
  }
  return strayKey(value) ?? getFirst(getItems(value), (item) => strayInValue(item, rules))
}

/** The same for an `Object` literal, whose lists and maps are converted only one level deep. */
function strayInObject({ type, fields }: Message, rules: StrayRules): Stray | undefined {
  const path = type.replace(/^Object/, '')
  return getFirst(fields, ([name, field]) => strayInField(field, `${path}.${name}`, rules, false))
}

function strayInField(
  written: CelValue,
  path: string,
  rules: StrayRules,
  isItem: boolean,
): Stray | undefined {
  const value = unwrapped(written)
  if (value === undefined) return undefined
  if (value instanceof Message) return strayInObject(value, rules)
  const where = rules.patchType === 'JSONPatch' ? 'proto' : path
  const refused = refusedType(value, rules, isItem)
  const stray = refused
    ? { cause: `${where}: invalid type: ${refused[0]}`, advice: refused[1] }
    : (strayKey(value) ??
      getFirst(getItems(value), (item) => strayInField(item, path, rules, true)))
  return stray && Array.isArray(value) && rules.isFromInput(value) ? undefined : stray
}

function refusedType(
  value: CelValue,
  { patchType }: StrayRules,
  isItem: boolean,
): [type: string, advice: string] | undefined {
  if (value === null) return ['structpb.NullValue', ADVICE.absent]
  if (isItem && value instanceof CelMap) return ['map[ref.Val]ref.Val', ADVICE.nested]
  if (isItem && Array.isArray(value)) return ['[]ref.Val', ADVICE.nested]
  if (value instanceof Duration) return ['time.Duration', ADVICE.text]
  if (value instanceof Timestamp) return ['time.Time', ADVICE.text]
  const needsProtobuf = value instanceof Uint || value instanceof Uint8Array
  const isRefused =
    value instanceof Opaque || (needsProtobuf && patchType !== 'JSONPatch') || isNotFinite(value)
  return isRefused ? [typeName(value), ADVICE.text] : undefined
}

function strayKey(value: CelValue): Stray | undefined {
  if (!(value instanceof CelMap)) return undefined
  const entry = [...value.entries()].find(([key]) => typeof key !== 'string')
  return (
    entry && {
      cause: `unsupported type conversion from '${typeName(entry[0])}' to string`,
      advice: ADVICE.key,
    }
  )
}

/** True for a list or map with an `Object` literal somewhere in it. */
function hasNestedObject(value: CelValue): boolean {
  return getItems(unwrapped(value)).some(
    (item) => unwrapped(item) instanceof Message || hasNestedObject(item),
  )
}

/** A list that an expression only reads is JSON already, but looks like one that it made. */
function strayRules(input: ExpressionInput, patchType: StrayRules['patchType']): StrayRules {
  let parts: ReadonlySet<unknown> | undefined
  const isFromInput = (list: CelValue[]) => {
    parts ??= getParts(input)
    return parts.has(list)
  }
  return { patchType, isFromInput }
}

function getParts({ request, params }: ExpressionInput): ReadonlySet<unknown> {
  const parts = new Set<unknown>([request.object, request.oldObject, request.user, params])
  for (const part of parts) {
    if (typeof part !== 'object' || part === null) continue
    for (const inner of Object.values(part)) parts.add(inner)
  }
  return parts
}

/** A plain map comes from an input, so there is nothing to find in it. */
function getItems(value: CelValue | undefined): CelValue[] {
  if (value instanceof CelMap) return Array.from(value.entries(), ([, item]) => item)
  return value !== undefined && isList(value) ? [...value] : []
}

function unwrapped(value: CelValue | undefined): CelValue | undefined {
  return value instanceof Optional ? unwrapped(value.value) : value
}

function getFirst<T>(items: Iterable<T>, find: (item: T) => Stray | undefined): Stray | undefined {
  for (const item of items) {
    const stray = find(item)
    if (stray !== undefined) return stray
  }
  return undefined
}

function isNotFinite(value: CelValue): boolean {
  return typeof value === 'number' && !Number.isFinite(value)
}
