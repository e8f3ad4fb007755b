import { listAt, stringAt, stringsAt } from '../../../../json/fields.ts'
import { getOwn, isJsonEqual, isJsonObject, type JsonValue } from '../../../../json.ts'
import type { ChainContext } from '../../context.ts'
import type { FieldError } from '../../status.ts'
import { printed, quoted } from './printed.ts'

/**
 * Field errors kept for one object. Each is hundreds of characters long, and three bytes of input
 * can cause several.
 */
export const MAX_FIELD_ERRORS = 200

/** What is wrong with a text; empty if nothing is. */
export type TextRule = (text: string) => string[]

/**
 * A field of an object under validation. As in Go, a missing field reads as its zero value. All
 * fields of one object share one list of errors, so the message follows the order of the checks.
 */
export class ObjectField {
  /** Null if the field is missing. */
  readonly value: JsonValue
  readonly path: string
  readonly errors: FieldError[]

  constructor(value: JsonValue | undefined, path = '', errors: FieldError[] = []) {
    this.value = value ?? null
    this.path = path
    this.errors = errors
  }

  get isSet(): boolean {
    return this.value !== null
  }

  /** False for a missing field and for `false`, `0`, `""`, `[]` and `{}`. */
  get isFilled(): boolean {
    return Boolean(this.value) && (typeof this.value !== 'object' || this.size > 0)
  }

  get text(): string {
    return typeof this.value === 'string' ? this.value : ''
  }

  get number(): number {
    return typeof this.value === 'number' || typeof this.value === 'bigint' ? Number(this.value) : 0
  }

  get size(): number {
    return Array.isArray(this.value) ? this.value.length : this.keys.length
  }

  get keys(): string[] {
    return isJsonObject(this.value) ? Object.keys(this.value) : []
  }

  get items(): ObjectField[] {
    if (!Array.isArray(this.value)) return []
    return this.value.map((item, at) => new ObjectField(item, `${this.path}[${at}]`, this.errors))
  }

  get texts(): string[] {
    return stringsAt(this.value)
  }

  /** The entries of a map, sorted: the API server's own order changes from request to request. */
  get entries(): [string, ObjectField][] {
    return this.keys.sort().map((key) => [key, this.key(key)])
  }

  /** A member of a struct. The API server reports a few under another name than they have. */
  at(name: string, reportedAs = name): ObjectField {
    const path = this.path === '' ? reportedAs : `${this.path}.${reportedAs}`
    return new ObjectField(this.#member(name), path, this.errors)
  }

  key(key: string): ObjectField {
    return new ObjectField(this.#member(key), `${this.path}[${key}]`, this.errors)
  }

  has(name: string): boolean {
    return (this.#member(name) ?? null) !== null
  }

  #member(name: string): JsonValue | undefined {
    return isJsonObject(this.value) ? getOwn(this.value, name) : undefined
  }

  /** The distinct texts that the items of a list have in one member. */
  column(name: string): Set<string> {
    return new Set(listAt(this.value).map((item) => stringAt(item, name)))
  }

  /** The items of two lists, position by position. */
  pairedWith(other: ObjectField): [ObjectField, ObjectField][] {
    const others = other.items
    return this.items.map((item, index) => [item, others[index] ?? other.holding(null)])
  }

  /** Another value, to be reported at this place. */
  holding(value: JsonValue | undefined): ObjectField {
    return new ObjectField(value, this.path, this.errors)
  }

  /** This value, to be reported at another place. */
  movedTo(path: string): ObjectField {
    return new ObjectField(this.value, path, this.errors)
  }

  /** Undefined if the field is missing, so that `?.` skips a check. */
  get ifSet(): ObjectField | undefined {
    return this.isSet ? this : undefined
  }

  get ifFilled(): ObjectField | undefined {
    return this.isFilled ? this : undefined
  }

  /** Like `ifFilled`, but an empty field is an error. */
  require(detail?: string): ObjectField | undefined {
    if (!this.isFilled) this.missing(detail)
    return this.ifFilled
  }

  requireAll(...names: string[]): void {
    for (const name of names) this.at(name).require()
  }

  equals(other: ObjectField): boolean {
    return isJsonEqual(this.value, other.value)
  }

  report(
    type: FieldError['type'],
    detail?: string,
    shown?: JsonValue,
    marks?: Pick<FieldError, 'isWrongType'>,
  ): void {
    if (this.errors.length >= MAX_FIELD_ERRORS) return
    const value = shown === undefined ? {} : { value: printed(shown) }
    this.errors.push({
      path: this.path || '<nil>',
      type,
      ...value,
      ...(detail && { detail }),
      ...marks,
    })
  }

  /** Adds errors that were collected apart. */
  adopt(errors: readonly FieldError[]): void {
    this.errors.push(...errors.slice(0, MAX_FIELD_ERRORS - this.errors.length))
  }

  missing(detail?: string): void {
    this.report('Required value', detail)
  }

  forbidden(detail: string): void {
    this.report('Forbidden', detail)
  }

  invalid(detail: string, shown = this.value): void {
    this.report('Invalid value', detail, shown)
  }

  unsupported(supported: readonly string[], shown: JsonValue = this.value ?? ''): void {
    this.report('Unsupported value', `supported values: ${supported.map(quoted).join(', ')}`, shown)
  }

  duplicate(shown = this.value): void {
    this.report('Duplicate value', undefined, shown)
  }

  notFound(): void {
    this.report('Not found', undefined, this.text)
  }

  tooLong(bytes: number): void {
    this.report('Too long', `may not be more than ${bytes} ${bytes === 1 ? 'byte' : 'bytes'}`)
  }

  /** This list, which is an error if it has more items. */
  atMost(count: number): ObjectField {
    if (this.size > count) this.report('Too many', `must have at most ${count} items`, this.size)
    return this
  }

  oneOf(...supported: string[]): void {
    if (!supported.includes(this.text)) this.unsupported(supported)
  }

  satisfies(rule: TextRule, text = this.text): void {
    for (const message of rule(text)) this.invalid(message, text)
  }

  nonNegative(): void {
    if (this.number < 0) this.invalid('must be greater than or equal to 0')
  }

  between(least: number, most: number): void {
    if (this.number >= least && this.number <= most) return
    this.invalid(`must be between ${least} and ${most}, inclusive`, this.value ?? 0)
  }

  /** Adds the text to `seen`; one that is there already is an error. */
  uniqueIn(seen: Set<string>, text = this.text): void {
    if (seen.has(text)) this.duplicate(text)
    seen.add(text)
  }

  immutable(old: ObjectField, shown = this.value): void {
    if (!this.equals(old)) this.invalid('field is immutable', shown)
  }

  /** Runs checks, and tells whether they found nothing. With a full list of errors, none passes. */
  passes(checks: () => void): boolean {
    const before = this.errors.length
    checks()
    return this.errors.length === before && before < MAX_FIELD_ERRORS
  }

  /** Runs checks that look at this value alone, unless the very same value has passed them. */
  unlessIn(valid: WeakSet<object>, checks: () => void): void {
    const { value } = this
    if (!isJsonObject(value)) checks()
    else if (!valid.has(value) && this.passes(checks)) valid.add(value)
  }
}

/** The checks of one kind after its metadata. `old` is not set on creation. */
export type KindCheck = (
  object: ObjectField,
  old: ObjectField,
  context: ChainContext,
  isDryRun: boolean,
) => void
