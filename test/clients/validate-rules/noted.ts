import { parseQuantity, Quantity } from '#shared/cel/library/quantity.ts'
import { isRecord } from '#shared/json.ts'
import { MIGRATE_SAYS } from '#test/sentences/scan.ts'

/** A value of an object, with a path such as `spec.hosts[]`. */
type Part = [path: string, value: unknown]

/** Each kind of note, and the objects that it is about. The second argument is the note's subject. */
const NOTES: [note: RegExp, isAbout: (parts: Part[], subject: string) => boolean][] = [
  [new RegExp(`^${MIGRATE_SAYS.stricter}.*\\* (?:and|or) \\?`), hasWildcard],
  [new RegExp(`${MIGRATE_SAYS.stricter}, ${MIGRATE_SAYS.asText}`), hasEqualAmounts],
  [new RegExp(`^${MIGRATE_SAYS.deniesList('(.+)')}`), hasList],
  [new RegExp(`${MIGRATE_SAYS.otherTypes}: (.+)`), hasOtherType],
]

/** True if one of the notes says that the policy may deny this object although Kyverno admits it. */
export function isNotedAsStricter(notes: readonly string[], object: unknown): boolean {
  const parts = listParts(object, '')
  return NOTES.some(([pattern, isAbout]) =>
    notes.some((note) => {
      const found = pattern.exec(note)
      return found !== null && isAbout(parts, found[1] ?? '')
    }),
  )
}

function listParts(value: unknown, path: string): Part[] {
  const items = Array.isArray(value) ? value : isRecord(value) ? Object.values(value) : []
  const fields = isRecord(value) ? Object.entries(value) : []
  return [
    [path, value],
    ...items.flatMap((item) => listParts(item, `${path}[]`)),
    ...fields.flatMap(([key, field]) => listParts(field, path ? `${path}.${key}` : key)),
  ]
}

function hasWildcard(parts: Part[]): boolean {
  return parts.some(([, value]) => typeof value === 'string' && /[*?]/.test(value))
}

function hasEqualAmounts(parts: Part[]): boolean {
  const texts = new Set(
    parts.flatMap(([, value]) => (typeof value === 'object' ? [] : String(value))),
  )
  const amounts = [...texts]
    .map((text) => parseQuantity(text))
    .flatMap((each) => (each instanceof Quantity ? Number(`${each.value}e${each.scale}`) : []))
  return new Set(amounts).size < amounts.length || (texts.has('60s') && texts.has('1m'))
}

/** In a `foreach`, the path of the note starts at the element. */
function hasList(parts: Part[], field: string): boolean {
  return parts.some(([path, value]) => Array.isArray(value) && path.endsWith(field))
}

function hasOtherType(parts: Part[], description: string): boolean {
  return description.split(', ').some((claim) => {
    const [field = '', types = ''] = claim.split(' is a ')
    return parts.some(([path, value]) => {
      const type = nameType(value)
      if (value === undefined) return false
      if (path === field) return !types.split(' or ').includes(type)
      if (field.startsWith(`${path}.`)) return type !== 'map'
      return field.startsWith(`${path}[]`) && type !== 'list'
    })
  })
}

function nameType(value: unknown): string {
  if (typeof value !== 'object') return typeof value === 'boolean' ? 'bool' : typeof value
  return value === null ? 'null' : Array.isArray(value) ? 'list' : 'map'
}
