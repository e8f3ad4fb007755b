import { CelError, type CelMap, type CelValue, debugText, mapEntries } from '../values.ts'

/** A map of CEL, or a JSON object that stands for one. */
export type AnyMap = CelMap | { [key: string]: CelValue }

/** Inserts an entry; an error if the key already exists. */
export function insertEntry(out: CelMap, key: CelValue, value: CelValue): CelError | undefined {
  if (out.find(key) !== undefined) {
    return new CelError(`insert failed: key ${debugText(key)} already exists`)
  }
  out.set(key, value)
  return undefined
}

/** Inserts all entries of a map; an error at the first key that already exists. */
export function insertMap(out: CelMap, entries: AnyMap): CelError | undefined {
  for (const [key, value] of mapEntries(entries)) {
    const error = insertEntry(out, key, value)
    if (error !== undefined) return error
  }
  return undefined
}
