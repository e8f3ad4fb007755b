import { didYouMean } from '../../edit-distance.ts'
import { isRecord } from '../../json.ts'
import { MAX_ERRORS } from '../../limits/review.ts'
import type { PolicyError } from '../types.ts'

/** Keys and indices from the root of a document to a value. */
export type Path = readonly (string | number)[]

/** One thing wrong with a document, before it has a file and a line. */
export interface DocumentError {
  code: PolicyError['code']
  path: Path
  message: string
  /** Point at the key instead of its value: the key itself is what is wrong. */
  at?: 'key'
  /** Point at this character (UTF-16 offset) of the string. */
  offset?: number
}

/** Collects all errors of a document, to be fixed in one go. Past `MAX_ERRORS` it only counts. */
export class Diagnostics {
  readonly found: DocumentError[] = []
  count = 0

  report(error: DocumentError): void {
    this.count++
    if (this.found.length < MAX_ERRORS) this.found.push(error)
  }

  add(path: Path, message: string, code: PolicyError['code'] = 'POLICY_INVALID'): undefined {
    this.report({ code, path, message })
    return undefined
  }

  unknownField(path: Path, known: readonly string[]): void {
    const name = String(path.at(-1))
    const hint = this.count < MAX_ERRORS ? didYouMean(name, known) : ''
    const message = `unknown field ${JSON.stringify(name)}${hint}`
    this.report({ code: 'POLICY_INVALID', path, message, at: 'key' })
  }
}

/**
 * Reads one kind of value: the value with its defaults, or undefined after adding to `errors`.
 * Shapes work like a structural schema of Kubernetes: null counts as absent, unknown fields are
 * refused, and wording is the API server's.
 */
export type Shape<T> = (value: unknown, path: Path, errors: Diagnostics) => T | undefined

/** `spec.validations[0].expression`; keys that are not plain words are bracketed and quoted. */
export function formatPath(path: Path): string {
  return path.reduce<string>((text, step) => {
    if (typeof step === 'number') return `${text}[${step}]`
    if (!/^[A-Za-z_][A-Za-z0-9_-]*$/.test(step)) return `${text}[${JSON.stringify(step)}]`
    return text === '' ? step : `${text}.${step}`
  }, '')
}

/** Any string. */
export const text: Shape<string> = (value, path, errors) =>
  typeof value === 'string' ? value : wrongType(value, 'string', path, errors)

/** A non-blank string. Reports `Required value` otherwise. */
export const nonBlank: Shape<string> = (value, path, errors) => {
  const string = text(value, path, errors)
  return string?.trim() === '' ? errors.add(path, 'Required value') : string
}

/** The source of a CEL expression. It is compiled later. */
export const expression: Shape<string> = (value, path, errors) => {
  const source = text(value, path, errors)
  return source?.trim() === ''
    ? errors.add(path, 'Required value: expression is not specified')
    : source
}

/** true or false. */
export const flag: Shape<boolean> = (value, path, errors) =>
  typeof value === 'boolean' ? value : wrongType(value, 'boolean', path, errors)

/** An integer between two bounds, both included. */
export function integer(least: number, most: number): Shape<number> {
  return (value, path, errors) => {
    if (typeof value !== 'number' || !Number.isInteger(value)) {
      return wrongType(value, 'integer', path, errors)
    }
    return value >= least && value <= most
      ? value
      : errors.add(path, `Invalid value: ${value}: must be between ${least} and ${most}`)
  }
}

/** One of these strings. */
export function oneOf<const T extends string>(...members: readonly T[]): Shape<T> {
  return (value, path, errors) => {
    const string = text(value, path, errors)
    if (string === undefined) return undefined
    const found = members.find((member) => member === string)
    return found ?? errors.add(path, unsupportedValue(string, members))
  }
}

/** `Unsupported value: "test": supported values: "Deny", "Audit", "Warn"`. */
export function unsupportedValue(found: string, members: readonly string[]): string {
  const supported = members.map((member) => JSON.stringify(member)).join(', ')
  return `Unsupported value: ${JSON.stringify(found)}: supported values: ${supported}`
}

/** Options of a list: `unique` names what must not occur twice, such as the name of each item. */
export interface ListOptions<T> {
  unique?: (item: T) => string | undefined
  /** Added to the path of the second occurrence: the field that holds the name. */
  uniqueField?: string
  most?: number
}

/** A list whose items all have one shape. */
export function listOf<T>(item: Shape<T>, options: ListOptions<T> = {}): Shape<T[]> {
  return (value, path, errors) => {
    if (!Array.isArray(value)) return wrongType(value, 'array', path, errors)
    const { most } = options
    if (most !== undefined && value.length > most) {
      return errors.add(path, `Too many: ${value.length}: must have at most ${most} items`)
    }
    const seen = new Set<string>()
    const items: T[] = []
    value.forEach((element, index) => {
      const read = item(element, [...path, index], errors)
      if (read === undefined) return
      items.push(read)
      const key = options.unique?.(read)
      if (key === undefined) return
      if (seen.has(key)) {
        const field = options.uniqueField === undefined ? [] : [options.uniqueField]
        errors.add([...path, index, ...field], `Duplicate value: ${JSON.stringify(key)}`)
      }
      seen.add(key)
    })
    return items
  }
}

/** Any keys, all values of one shape. */
export function mapOf<T>(item: Shape<T>): Shape<Record<string, T>> {
  return (value, path, errors) => {
    if (!isRecord(value)) return wrongType(value, 'object', path, errors)
    const map: Record<string, T> = Object.create(null)
    for (const [key, element] of Object.entries(value)) {
      const read = item(element, [...path, key], errors)
      if (read !== undefined) map[key] = read
    }
    return map
  }
}

/** A field of an object: how to read it and what an absent one means. */
interface Field<T> {
  shape: Shape<T>
  required: boolean
  /** Appended to `Required value: `. */
  detail?: string
  fallback?: () => T
}

export function required<T>(shape: Shape<T>, detail?: string): Field<T> & { required: true } {
  return { shape, required: true, ...(detail === undefined ? {} : { detail }) }
}

export function optional<T>(shape: Shape<T>): Field<T> & { required: false } {
  return { shape, required: false }
}

/** A field with a default value. */
export function defaulted<T>(shape: Shape<T>, fallback: () => T): Field<T> & { required: true } {
  return { shape, required: true, fallback }
}

type Fields = Record<string, Field<unknown>>
type Required<F extends Fields> = {
  [K in keyof F as F[K] extends { required: true } ? K : never]: F[K] extends Field<infer T>
    ? T
    : never
}
type Optional<F extends Fields> = {
  [K in keyof F as F[K] extends { required: true } ? never : K]?: F[K] extends Field<infer T>
    ? T
    : never
}
/** The parsed type of an object with these fields. */
export type ObjectOf<F extends Fields> = Required<F> & Optional<F>

/** A cross-field check. It gets the raw fields, so it runs even if one of them is invalid. */
export type Rule = (fields: Record<string, unknown>, path: Path, errors: Diagnostics) => void

/** An object with these fields. Any other field is reported as unknown. */
export function object<F extends Fields>(fields: F, rule?: Rule): Shape<ObjectOf<F>> {
  return (value, path, errors) => {
    if (!isRecord(value)) return wrongType(value, 'object', path, errors)
    const before = errors.count
    rule?.(value, path, errors)
    for (const name of Object.keys(value)) {
      if (!Object.hasOwn(fields, name)) errors.unknownField([...path, name], Object.keys(fields))
    }
    const read: Record<string, unknown> = {}
    for (const [name, field] of Object.entries(fields)) {
      const found = readField(own(value, name), field, [...path, name], errors)
      if (found !== undefined) read[name] = found
    }
    // Every field that is missing or wrong added an error, so without one the object has all of
    // them.
    return errors.count > before ? undefined : (read as ObjectOf<F>)
  }
}

function readField(
  value: unknown,
  field: Field<unknown>,
  path: Path,
  errors: Diagnostics,
): unknown {
  if (value !== undefined && value !== null) return field.shape(value, path, errors)
  if (field.fallback !== undefined) return field.fallback()
  if (!field.required) return undefined
  return errors.add(path, `Required value${field.detail === undefined ? '' : `: ${field.detail}`}`)
}

/** An unsupported field. An empty list, object or string is tolerated. */
export function refused(reason: string): Shape<never> {
  return (value, path, errors) =>
    isEmpty(value) ? undefined : errors.add(path, reason, 'POLICY_UNSUPPORTED')
}

/** Anything at all: a field that is known but that no verdict depends on. */
export const anything: Shape<unknown> = (value) => value

/** Adds a check across a list's valid items. `count` includes the invalid ones. */
export function listRule<T>(
  shape: Shape<T[]>,
  rule: (items: T[], path: Path, errors: Diagnostics, count: number) => void,
): Shape<T[]> {
  return (value, path, errors) => {
    const items = shape(value, path, errors)
    if (items !== undefined && Array.isArray(value)) rule(items, path, errors, value.length)
    return items
  }
}

/** True if a field is present and is not null or an empty list, object or string. */
export function isSet(fields: Record<string, unknown>, name: string): boolean {
  return isPresent(fields, name) && !isEmpty(own(fields, name))
}

/** True if a field is present and not null, even if it is empty. */
export function isPresent(fields: Record<string, unknown>, name: string): boolean {
  const value = own(fields, name)
  return value !== undefined && value !== null
}

/** Requires exactly one of these fields, which determines the kind of the object. */
export function oneKind(...kinds: readonly string[]): Rule {
  const all = kinds.join(', ')
  return (fields, path, errors) => {
    const given = kinds.filter((kind) => isPresent(fields, kind))
    if (given.length === 0) errors.add(path, `Required value: one of ${all} must be set`)
    if (given.length > 1) errors.add(path, `Invalid value: only one of ${all} may be set`)
  }
}

/** An own property, never one of a prototype. */
export function own(value: Record<string, unknown>, name: string): unknown {
  return Object.hasOwn(value, name) ? value[name] : undefined
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0
  return value === '' || (isRecord(value) && Object.keys(value).length === 0)
}

function wrongType(value: unknown, expected: string, path: Path, errors: Diagnostics): undefined {
  return errors.add(
    path,
    `Invalid value: ${JSON.stringify(typeName(value))}: must be of type ${expected}`,
  )
}

function typeName(value: unknown): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'number'
  return typeof value
}

/** Adds a warning, with code `POLICY_NOTE`. */
export function addNote(notes: Diagnostics, path: Path, message: string): void {
  notes.add(path, message, 'POLICY_NOTE')
}
