import { any, type Library, map, overload } from '../run/implementation.ts'
import { type AnyMap, insertEntry, insertMap } from '../run/insert.ts'
import { CelMap, type CelResult, type CelValue, mapEntries } from '../values.ts'

function copy(source: AnyMap): CelMap {
  const out = new CelMap()
  for (const [key, value] of mapEntries(source)) out.set(key, value)
  return out
}

function insert(source: AnyMap, key: CelValue, value: CelValue): CelResult {
  const out = copy(source)
  return insertEntry(out, key, value) ?? out
}

function insertAll(source: AnyMap, entries: AnyMap): CelResult {
  const out = copy(source)
  return insertMap(out, entries) ?? out
}

/** The internal function that `transformMap` and `transformMapEntry` expand to. */
export const mapInsert: Library = {
  '@mapInsert_map_key_value': overload('cel.@mapInsert', [map, any, any], insert),
  '@mapInsert_map_map': overload('cel.@mapInsert', [map, map], insertAll),
}
