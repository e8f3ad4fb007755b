import { quoted } from './printed.ts'

interface Column {
  least: number
  most: number
  names?: readonly string[]
}

const COLUMNS: readonly Column[] = [
  { least: 0, most: 59 },
  { least: 0, most: 23 },
  { least: 1, most: 31 },
  { least: 1, most: 12, names: 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ') },
  { least: 0, most: 6, names: 'sun mon tue wed thu fri sat'.split(' ') },
]
const DESCRIPTOR = /^@(yearly|annually|monthly|weekly|daily|midnight|hourly|every .*)$/

/** The first thing that is wrong with a cron schedule. */
export function scheduleErrors(written: string): string[] {
  const schedule = written.replace(/^(CRON_)?TZ=\S*\s+/, '')
  if (schedule.startsWith('@'))
    return DESCRIPTOR.test(schedule) ? [] : [`unrecognized descriptor: ${schedule}`]
  const fields = schedule.match(/\S+/g) ?? []
  if (fields.length !== COLUMNS.length)
    return [`expected exactly 5 fields, found ${fields.length}: [${fields.join(' ')}]`]
  const errors = COLUMNS.flatMap((column, index) =>
    (fields[index]?.match(/[^,]+/g) ?? []).flatMap((range) => rangeError(range, column) ?? []),
  )
  return errors.slice(0, 1)
}

function rangeError(range: string, { least, most, names = [] }: Column): string | undefined {
  const [span = '', ...steps] = range.split('/')
  const numeric = (text: string) =>
    names.includes(text.toLowerCase()) ? `${least + names.indexOf(text.toLowerCase())}` : text
  const ends = /^[*?](-|$)/.test(span) ? [] : span.split('-').map(numeric)
  const word = [...ends, ...steps].find((text) => !/^\+?\d+$/.test(text))
  if (word !== undefined)
    return `failed to parse int from ${word}: strconv.Atoi: parsing ${quoted(word)}: invalid syntax`
  if (ends.length > 2) return `too many hyphens: ${range}`
  if (steps.length > 1) return `too many slashes: ${range}`
  const [start = least, end = steps.length > 0 ? most : start] = ends.map(Number)
  if (start < least) return `beginning of range (${start}) below minimum (${least}): ${range}`
  if (end > most) return `end of range (${end}) above maximum (${most}): ${range}`
  if (start > end) return `beginning of range (${start}) beyond end of range (${end}): ${range}`
  return Number(steps[0]) === 0 ? `step of range should be a positive number: ${range}` : undefined
}
