import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import type { OpenApiSchema } from './api-documents.ts'

type Steps = readonly (string | number)[]

/** One field of an object with another value, or without one. */
export interface FieldChange {
  path: Steps
  value: JsonValue | undefined
}

const BAD_NAME = 'Bad name!'
/** The first is a usual value. 64 and 254 characters are one more than a label and a name hold. */
const TEXTS = ['a', '', 'Wrong', BAD_NAME, 'a.b/c', '/a/../b', 'a'.repeat(64), 'a'.repeat(254)]
const INTEGERS = [1, -1, 0, 70_000, 2 ** 31 - 1]

/** By type or format. */
const VALUES: Readonly<Record<string, JsonValue[]>> = {
  string: TEXTS,
  byte: ['aGk=', '', BAD_NAME],
  boolean: [true, false],
  integer: INTEGERS,
  int64: [...INTEGERS, 2 ** 40],
  number: [1.5, -1, 0],
  IntOrString: [1, -1, 0, 70_000, '', '0%', '10%', '200%', 'a', BAD_NAME],
  Quantity: ['1', '-1', '0', '1500m', '100Ti', BAD_NAME],
  Time: ['2024-01-02T03:04:05Z', BAD_NAME],
  MicroTime: ['2024-01-02T03:04:05.000000Z', BAD_NAME],
}

/** These choose the address of the request, or are written by the server and never by a manifest. */
const UNCHANGED = /^(apiVersion|kind|metadata\.(namespace|managedFields))$/

/** Every change of one field: removed, emptied, given a wrong value, repeated, or newly set. */
export function listChanges(object: JsonObject, schema: OpenApiSchema): FieldChange[] {
  return [...changesBelow(object, schema, [])]
}

function* changesBelow(
  value: JsonValue,
  schema: OpenApiSchema,
  path: Steps,
): Generator<FieldChange> {
  if (Array.isArray(value)) {
    if (value.length > 0) yield { path: [...path, value.length], value: value[0] }
    for (const [index, item] of value.entries())
      yield* changesAt(item, schema.items ?? {}, [...path, index])
  }
  if (!isJsonObject(value)) return
  const { properties = {}, additionalProperties } = schema
  const entry = typeof additionalProperties === 'object' ? additionalProperties : undefined
  for (const key of new Set([...Object.keys(value), ...Object.keys(properties)]))
    yield* changesAt(value[key], properties[key] ?? entry ?? {}, [...path, key])
  if (entry === undefined) return
  const usual = Object.values(value)[0] ?? usualValue(entry)
  for (const key of TEXTS) if (!(key in value)) yield { path: [...path, key], value: usual }
}

function* changesAt(
  value: JsonValue | undefined,
  schema: OpenApiSchema,
  path: Steps,
): Generator<FieldChange> {
  if (UNCHANGED.test(path.join('.'))) return
  const written = JSON.stringify(value)
  const isFilled = typeof value === 'object' && value !== null
  const others = isFilled ? [Array.isArray(value) ? [] : {}] : valuesOf(schema, value)
  for (const other of [undefined, ...others])
    if (JSON.stringify(other) !== written) yield { path, value: other }
  if (isFilled) yield* changesBelow(value, schema, path)
}

function scalarsOf({ $ref = '', format = '', type = '', enum: words }: OpenApiSchema) {
  return words ? [...words, '', 'Wrong'] : (VALUES[$ref] ?? VALUES[format] ?? VALUES[type])
}

/** What to try in a field. Where the schema says nothing, the present value gives the type. */
function valuesOf(schema: OpenApiSchema, present?: JsonValue): JsonValue[] {
  const scalars = scalarsOf(schema) ?? VALUES[typeof present]
  if (scalars) return scalars
  const { items, additionalProperties: entry } = schema
  if (items) return valuesOf(items).map((item) => [item])
  if (typeof entry === 'object')
    return [...valuesOf(entry).map((a) => ({ a })), { [BAD_NAME]: usualValue(entry) }]
  return schema.required ? [{}, usualValue(schema)] : [{}]
}

/** A value that has what the schema requires, and no more. */
function usualValue(schema: OpenApiSchema): JsonValue {
  const { items, required = [], properties = {} } = schema
  if (items) return [usualValue(items)]
  return (
    scalarsOf(schema)?.[0] ??
    Object.fromEntries(required.map((name) => [name, usualValue(properties[name] ?? {})]))
  )
}

export function applyChange(object: JsonObject, change: FieldChange): JsonObject {
  return changed(object, change) as JsonObject
}

function changed(
  holder: JsonValue | undefined,
  { path, value }: FieldChange,
): JsonValue | undefined {
  const [step, ...rest] = path
  if (step === undefined) return value
  if (typeof step === 'number' && Array.isArray(holder)) {
    const item = changed(holder[step], { path: rest, value })
    return [
      ...holder.slice(0, step),
      ...(item === undefined ? [] : [item]),
      ...holder.slice(step + 1),
    ]
  }
  const { [step]: before, ...others } = isJsonObject(holder) ? holder : {}
  const member = changed(before, { path: rest, value })
  return member === undefined ? others : { ...others, [step]: member }
}

export function describeChange({ path, value }: FieldChange): string {
  const text = `${path.join('.')} ${value === undefined ? 'removed' : `= ${JSON.stringify(value)}`}`
  return text.replace(/a{64,}/g, (run) => `a×${run.length}`)
}
