import { patchInvalid } from '../../admission/pointer.ts'
import { toJson } from '../../cel/run/to-json.ts'
import {
  CelError,
  type CelValue,
  getElements,
  isList,
  isMap,
  Message,
  mapEntries,
  typeName,
} from '../../cel/values.ts'
import { AdmissionError } from '../../errors.ts'
import { isJsonObject, JsonDouble, type JsonObject, type JsonValue } from '../../json.ts'
import type { ExpressionInput } from '../expressions/activation.ts'
import { objectAt, objectsAt } from '../fields.ts'
import { internalError } from '../status.ts'
import {
  hasNestedObject,
  type StrayRules,
  strayInObject,
  strayInValue,
  strayRules,
} from './stray-values.ts'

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
export function operationsOf(value: CelValue, input: ExpressionInput, minor: number): JsonObject[] {
  const operations = objectsAt(jsonOf(value))
  const rules = strayRules(input, 'JSONPatch')
  return (getElements(value) ?? [value]).map((item, index) => {
    const operand = checkedOperation(item).fields.get('value') ?? null
    checkOperand(operand, rules, minor)
    const large = operand instanceof Message ? Number : String
    const { from, ...rest } = objectAt(throughProtobuf(operations[index] ?? null, large))
    return { op: '', path: '', ...(from && { from }), ...rest }
  })
}

/** `dyn` gets other types past the checker. */
function checkedOperation(item: CelValue): Message {
  if (!(item instanceof Message) || item.type !== 'JSONPatch') {
    throw patchInvalid(`type mismatch: expected JSONPatch, got ${typeName(item)}`)
  }
  for (const [name, field] of item.fields) {
    if (name === 'value' || typeof field === 'string') continue
    throw patchInvalid(`unexpected type ${typeName(field)} for JSONPatchType '${name}' field`)
  }
  return item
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
export function configurationOf(value: CelValue, input: ExpressionInput): JsonObject {
  const configuration = objectAt(jsonOf(value))
  if (!(value instanceof Message)) {
    throw patchInvalid(
      `unsupported return type from ApplyConfiguration expression: ${typeName(value)}`,
    )
  }
  checkTypeNames(value)
  const stray = strayInObject(value, strayRules(input, 'ApplyConfiguration'))
  if (stray) throw new UnconvertibleValue(`${NOT_TYPED}: ${stray.cause}`, stray.advice)
  return configuration
}

/** Comes first, because it bounds the size of the value. */
function jsonOf(value: CelValue): JsonValue {
  const json = toJson(value)
  if (json instanceof CelError) throw patchInvalid(json.message)
  return json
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

function checkTypeNames(root: Message): void {
  const errors = misnamed(root, root.type)
  if (errors.length > 0) throw patchInvalid(`type mismatch: ${errors.join('\n')}`)
}

/** A nested literal is named after the fields that lead to it; lists and maps add nothing. */
function misnamed(value: CelValue, expected: string): string[] {
  if (isList(value)) return [...value].flatMap((item) => misnamed(item, expected))
  if (isMap(value)) return [...mapEntries(value)].flatMap(([, item]) => misnamed(item, expected))
  if (!(value instanceof Message)) return []
  const inner = [...value.fields].flatMap(([name, field]) => misnamed(field, `${expected}.${name}`))
  if (value.type === expected) return inner
  const names = `unexpected type name "${value.type}", expected "${expected}"`
  return [`${names}, which matches field name path from root Object type`, ...inner]
}
