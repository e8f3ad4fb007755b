import { CelError, type CelMap, type CelValue, debugText, mapEntries } from '../values.ts'

/** A map of CEL, or a JSON object that stands for one. */
export type AnyMap = CelMap | { [key: string]: CelValue }

/** Puts a value under a new key; an error when the key is there. */
export function insertEntry(out: CelMap, key: CelValue, value: CelValue): CelError | undefined {
  if (out.find(key) !== undefined) {
    return new CelError(`insert failed: key ${debugText(key)} already exists`)
  }
  out.set(key, value)
  return undefined
}

/** Puts all entries of a map in; an error at the first key that is there. */
export function insertMap(out: CelMap, entries: AnyMap): CelError | undefined {
  for (const [key, value] of mapEntries(entries)) {
    const fault = insertEntry(out, key, value)
    if (fault !== undefined) return fault
  }
  return undefined
}
