import { toHex, utf8 } from '../../bytes.ts'
import { compareStrings } from '../code-points.ts'
import { CelError, type CelResult, type CelValue, isInt, typeName, Uint } from '../values.ts'

/** Digits after the point when a clause names none. */
export const DEFAULT_PRECISION = 6
/** The largest precision in digits, the limit of the API server's number type. */
const MAX_PRECISION = 32_767

/** Work units for formatting one list or map, excluding its elements. */
export const PART_WORK = 1000

/** Thrown by formatters; `formatWith` turns it into a CEL error. */
class Refusal {
  readonly message: string
  constructor(message: string) {
    this.message = message
  }
}

/** Fails with cel-go's message for an argument of the wrong type. */
export function refuse(what: string, value: CelValue): never {
  throw new Refusal(`error during formatting: ${what}, was given ${typeName(value)}`)
}

export function refuseWith(message: string): never {
  throw new Refusal(message)
}

/** One clause such as `%.3f`. */
export interface Clause {
  verb: string
  precision: number | undefined
}

/** Replaces each clause of the template with its formatted argument. */
export function formatWith(
  template: string,
  args: readonly CelValue[],
  format: (clause: Clause, value: CelValue) => string,
): CelResult {
  try {
    return formatted(template, args, format)
  } catch (thrown) {
    if (thrown instanceof Refusal) return new CelError(thrown.message)
    throw thrown
  }
}

function formatted(
  template: string,
  args: readonly CelValue[],
  format: (clause: Clause, value: CelValue) => string,
): string {
  let out = ''
  let next = 0
  let at = 0
  while (at < template.length) {
    const percent = template.indexOf('%', at)
    if (percent < 0) return out + template.slice(at)
    out += template.slice(at, percent)
    const clause = parseClause(template, percent + 1)
    at = clause.end
    if (clause.verb === '%') out += '%'
    else {
      const value = args[next]
      if (value === undefined) throw new Refusal(`index ${next} out of range`)
      next++
      out += format(clause, value)
    }
  }
  return out
}

function parseClause(template: string, start: number): Clause & { end: number } {
  const parts = /^(\.\d*)?([\s\S]?)/.exec(template.slice(start, start + 32))
  const [whole = '', precision, verb = ''] = parts ?? []
  if (verb === '') throw new Refusal('unexpected end of string')
  if (precision === '.') {
    throw new Refusal('could not parse formatting clause: error while parsing precision')
  }
  const digits = precision === undefined ? undefined : Number(precision.slice(1))
  if (digits !== undefined && digits > MAX_PRECISION) {
    throw new Refusal(`could not parse formatting clause: precision ${digits} is too large`)
  }
  return { verb, precision: digits, end: start + whole.length }
}

/** Fails with cel-go's message for an unknown verb. */
export function unknownClause(verb: string): never {
  throw new Refusal(
    `could not parse formatting clause: unrecognized formatting clause ${JSON.stringify(verb)}`,
  )
}

/** `%d` of an int or uint; undefined for anything else. */
export function decimalInteger(value: CelValue): string | undefined {
  if (isInt(value)) return String(value)
  return value instanceof Uint ? String(value.value) : undefined
}

/** `%b` and `%o`: an integer in base 2 or 8; a bool is one binary digit. */
export function radix(value: CelValue, base: 2 | 8): string {
  if (isInt(value)) return value.toString(base)
  if (value instanceof Uint) return value.value.toString(base)
  if (base === 8) return refuse('octal clause can only be used on integers', value)
  if (typeof value === 'boolean') return String(Number(value))
  return refuse('only integers and bools can be formatted as binary', value)
}

/** `%x`: an integer in base 16, or a string or bytes hex-encoded. */
export function hexClause(value: CelValue): string {
  if (typeof value === 'string') return toHex(utf8(value))
  if (value instanceof Uint8Array) return toHex(value)
  if (isInt(value)) return value.toString(16)
  if (value instanceof Uint) return value.value.toString(16)
  return refuse('only integers, byte buffers, and strings can be formatted as hex', value)
}

/** Printed map entries in the order of their printed keys. */
export function sortedByKey(entries: readonly [string, string][]): [string, string][] {
  return entries.toSorted(([a], [b]) => compareStrings(a, b))
}
