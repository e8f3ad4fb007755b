import { DecodeError } from '../../catalog.ts'

/** A piece of Go's layout, what it matches, and the name and range of its number. */
type Piece = readonly [layout: string, pattern: RegExp, range?: readonly [string, number, number]]

const DATE_AND_CLOCK: readonly Piece[] = [
  ['2006', /^\d{4}/],
  ['-', /^-/],
  ['01', /^\d\d/, ['month', 1, 12]],
  ['-', /^-/],
  ['02', /^\d\d/],
  ['T', /^T/],
  ['15', /^\d\d?/, ['hour', 0, 23]],
  [':', /^:/],
  ['04', /^\d\d/, ['minute', 0, 59]],
  [':', /^:/],
  ['05', /^\d\d/, ['second', 0, 59]],
]
const ZONE: Piece = ['Z07:00', /^(Z|[+-]([01]\d|2[0-3]):[0-5]\d)/]
const LAYOUTS: Readonly<Record<0 | 6, readonly Piece[]>> = {
  0: [...DATE_AND_CLOCK, ['', /^([.,]\d+)?/], ZONE],
  6: [...DATE_AND_CLOCK, ['.000000', /^[.,]\d{6}/], ZONE],
}
/** Most times are canonical, and valid whatever the month. */
const PLAIN_TIME = /^2\d{3}-(0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])T([01]\d|2[0-3])(:[0-5]\d){2}Z$/
const ZERO_TIME = /^0001-01-01T00:00:00(\.0+)?Z$/

/** A Time or MicroTime in UTC; null for Go's zero time. Throws `DecodeError`. */
export function canonicalTime(text: string, fractionDigits: 0 | 6): string | null {
  if (fractionDigits === 0 && PLAIN_TIME.test(text)) return text
  const pieces = split(text, LAYOUTS[fractionDigits])
  const [year, , month, , day, , hour = '', , minute, , second, fraction = '', zone] = pieces
  const date = `${year}-${month}-${day}`
  if (new Date(date).getUTCDate() !== Number(day)) throw timeError(text, ': day out of range')
  const instant = new Date(`${date}T${hour.padStart(2, '0')}:${minute}:${second}${zone}`)
  const kept = fractionDigits === 0 ? '' : fraction.replace(',', '.')
  const utc = instant.toISOString().replace('.000', kept)
  if (/^[+-]/.test(utc)) throw timeError(text, ': year out of range')
  return ZERO_TIME.test(utc) ? null : utc
}

function split(text: string, layout: readonly Piece[]): string[] {
  let rest = text
  const pieces = layout.map(([name, pattern, range]) => {
    const piece = pattern.exec(rest)?.[0]
    if (piece === undefined) {
      const whole = layout.map(([each]) => each).join('')
      throw timeError(text, ` as "${whole}": cannot parse ${JSON.stringify(rest)} as "${name}"`)
    }
    if (range && (Number(piece) < range[1] || Number(piece) > range[2])) {
      throw timeError(text, `: ${range[0]} out of range`)
    }
    rest = rest.slice(piece.length)
    return piece
  })
  if (rest !== '') throw timeError(text, `: extra text: ${JSON.stringify(rest)}`)
  return pieces
}

function timeError(text: string, cause: string): DecodeError {
  return new DecodeError(`parsing time ${JSON.stringify(text)}${cause}`)
}
