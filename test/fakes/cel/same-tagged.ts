import type { TaggedValue } from '#shared/cel/library/tagged.ts'

/** True when two tagged values stand for the same value: maps in any order, doubles by number. */
export function sameTagged(a: TaggedValue, b: TaggedValue): boolean {
  return canonical(a) === canonical(b)
}

function canonical(value: TaggedValue): string {
  if ('double' in value) return `double ${Number(value.double)}`
  if ('list' in value) return `list ${JSON.stringify(value.list.map(canonical))}`
  if ('optional' in value) {
    return `optional ${value.optional === null ? '' : canonical(value.optional)}`
  }
  if (!('map' in value)) return JSON.stringify(value)
  return `map ${JSON.stringify(value.map.map((entry) => entry.map(canonical).join(' ')).sort())}`
}
