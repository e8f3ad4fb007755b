import { NEWEST_MINOR, OLDEST_MINOR } from '#shared/cel/compile/profiles.ts'

/** Checks a caller's value and converts it. Throws a TypeError that starts with `name`. */
export type ArgumentReader<Value> = (value: unknown, name: string) => Value

/** One reader for each option, so that types and checks cannot drift apart. */
export type OptionReaders<Options> = Record<keyof Options, ArgumentReader<unknown>>

export type CheckedOptions<Readers extends OptionReaders<Readers>> = {
  [Name in keyof Readers]?: ReturnType<Readers[Name]>
}

export function readOptions<Readers extends OptionReaders<Readers>>(
  options: unknown,
  readers: Readers,
): CheckedOptions<Readers> {
  const known = new Map<string, ArgumentReader<unknown>>(Object.entries(readers))
  const entries = Object.entries(record(options, 'options')).flatMap(([name, value]) => {
    const read = known.get(name)
    if (read !== undefined) return value === undefined ? [] : [[name, read(value, name)]]
    const names = [...known.keys()].sort().join(', ')
    throw new TypeError(`unknown option "${name}": expected one of ${names}`)
  })
  return Object.fromEntries(entries)
}

export function refuse(name: string, expected: string, value: unknown): never {
  throw new TypeError(`${name}: expected ${expected}, got ${describeValue(value)}`)
}

/** A longer string is not quoted, because it may be a misplaced manifest with a Secret in it. */
const MAX_QUOTED_CHARS = 30

function describeValue(value: unknown): string {
  if (typeof value !== 'string') return Object(value) === value ? getTag(value) : String(value)
  return value.length > MAX_QUOTED_CHARS ? 'a long string' : JSON.stringify(value)
}

/** `Object`, `Array`, `Promise` and so on. Unlike `instanceof`, it works across frames and sandboxes. */
function getTag(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** False for a Map, a Date or a Promise, which a caller can pass but no parser returns. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  return getTag(value) === 'Object'
}

export const record: ArgumentReader<Record<string, unknown>> = (value, name) =>
  isPlainObject(value) ? value : refuse(name, 'an object', value)

export const flag: ArgumentReader<boolean> = (value, name) =>
  typeof value === 'boolean' ? value : refuse(name, 'true or false', value)

export const text: ArgumentReader<string> = (value, name) =>
  typeof value === 'string' && value !== '' ? value : refuse(name, 'a non-empty string', value)

export const texts: ArgumentReader<string[]> = (value, name) =>
  Array.isArray(value)
    ? Array.from(value, (item, index) => text(item, `${name}[${index}]`))
    : [text(value, name)]

export function oneOf<const Choice>(choices: readonly Choice[]): ArgumentReader<Choice> {
  return (value, name) =>
    choices.find((each) => each === value) ?? refuse(name, `one of ${choices.join(', ')}`, value)
}

/** A number is refused, because 1.30 is 1.3. */
export const minorVersion: ArgumentReader<number> = (value, name) => {
  const minor = typeof value === 'string' ? Number(/^1\.(\d\d)$/.exec(value)?.[1]) : 0
  if (minor >= OLDEST_MINOR) return Math.min(minor, NEWEST_MINOR)
  return refuse(name, `a string such as "1.33", from 1.${OLDEST_MINOR} on`, value)
}

export const abortSignal: ArgumentReader<AbortSignal> = (value, name) =>
  // The tag check makes the cast safe.
  getTag(value) === 'AbortSignal' ? (value as AbortSignal) : refuse(name, 'an AbortSignal', value)
