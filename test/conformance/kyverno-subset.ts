import type { JsonValue } from '#shared/json.ts'

/**
 * Describes the first mismatch in a subset comparison, if any. Extra object members are ignored,
 * but lists must have the same length.
 */
export function difference(
  expected: JsonValue,
  got: JsonValue | undefined,
  at = '',
): string | undefined {
  if (Array.isArray(expected)) {
    if (!Array.isArray(got) || got.length !== expected.length) return mismatch(expected, got, at)
    return firstOf(expected.map((item, index) => difference(item, got[index], `${at}[${index}]`)))
  }
  if (typeof expected === 'object' && expected !== null) {
    if (typeof got !== 'object' || got === null || Array.isArray(got))
      return mismatch(expected, got, at)
    const entries = Object.entries(expected)
    // An empty object matches only an empty object.
    if (entries.length === 0 && Object.keys(got).length > 0) return mismatch(expected, got, at)
    const members = got as Record<string, JsonValue>
    return firstOf(entries.map(([name, item]) => difference(item, members[name], `${at}.${name}`)))
  }
  return expected === got ? undefined : mismatch(expected, got, at)
}

function firstOf(found: readonly (string | undefined)[]): string | undefined {
  return found.find((each) => each !== undefined)
}

function mismatch(expected: JsonValue, got: JsonValue | undefined, at: string): string {
  return `${at}: ${JSON.stringify(got)?.slice(0, 200)}, expected ${JSON.stringify(expected).slice(0, 200)}`
}
