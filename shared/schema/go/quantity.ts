import { parseQuantity, type Quantity, roundedUp } from '../../cel/library/quantity.ts'
import { CelError } from '../../cel/values.ts'
import { DecodeError } from '../types.ts'

const MILLI = -3
const NANO = -9
/** From nano upwards, in steps of a thousand. */
const DECIMAL_SUFFIXES = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E']
const BINARY_SUFFIXES = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei']

function read(text: string): Quantity {
  const quantity = parseQuantity(text)
  if (quantity instanceof CelError) throw new DecodeError(quantity.message)
  return quantity
}

/** A quantity as the API server writes it back: `0.5` is `500m`. Throws `DecodeError`. */
export function canonicalQuantity(text: string): string {
  const quantity = read(text)
  return keepsSpelling(text, quantity) ? text : quantityText(quantity, text)
}

/** Rounds a canonical quantity up to thousandths, the precision of a list of resources. */
export function roundedToMilli(text: string): string {
  const { value, scale } = read(text)
  return scale >= MILLI ? text : quantityText(roundedUp(value, scale, MILLI), text)
}

/** The API server's test for text that is canonical already is loose: `+1`, `01` and `5.` pass. */
function keepsSpelling(text: string, { value, scale, exact }: Quantity): boolean {
  if (!exact || !/^[+-]?0*[1-9]/.test(text)) return false
  if (text.endsWith('i')) return Number.parseInt(text, 10) % 8 !== 0
  return scale % 3 === 0 && value % 1000n !== 0n
}

/** The canonical text in the notation of `model`: binary, decimal or with an exponent. */
export function quantityText(quantity: Quantity, model: string): string {
  if (quantity.value === 0n) return '0'
  const { digits, exponent } = inThousands(quantity)
  if (model.endsWith('i') && exponent >= 0) {
    const whole = BigInt(digits) * 10n ** BigInt(exponent)
    if (whole >= 1024n || whole <= -1024n) return binaryText(whole)
  }
  if (/[eE][+-]?\d/.test(model)) return exponent === 0 ? digits : `${digits}e${exponent}`
  // Past the last suffix the API server, too, loses the exponent.
  return digits + (DECIMAL_SUFFIXES[(exponent - NANO) / 3] ?? '')
}

/** The fewest digits with an exponent that is a multiple of three. */
function inThousands({ value, scale }: Quantity): { digits: string; exponent: number } {
  const text = String(value)
  const length = [...text].findLastIndex((digit) => digit !== '0') + 1
  const largest = scale + text.length - length
  const exponent = Math.floor(largest / 3) * 3
  return { digits: text.slice(0, length) + '0'.repeat(largest - exponent), exponent }
}

function binaryText(whole: bigint): string {
  const power = BINARY_SUFFIXES.findLastIndex((_, each) => whole % 1024n ** BigInt(each) === 0n)
  return `${whole / 1024n ** BigInt(power)}${BINARY_SUFFIXES[power]}`
}
