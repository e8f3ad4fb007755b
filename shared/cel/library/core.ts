import { any, type Library, map, overload, regexOverload, string } from '../run/implementation.ts'
import { type AnyMap, insertEntry, insertMap } from '../run/insert.ts'
import { countUnpaid } from '../run/regex-call.ts'
import type { Regex } from '../types.ts'
import { CelMap, type CelResult, type CelValue, mapEntries } from '../values.ts'
import { conversions } from './conversions.ts'
import { kubernetesLists, listExtension, sets } from './lists.ts'
import { optionals } from './optionals.ts'
import { strings } from './strings.ts'

const matching = regexOverload(
  'matches',
  [string, string],
  (text: string, pattern: Regex) => pattern.test(text, countUnpaid(text)),
  { eager: true },
)

const stringPredicates: Library = {
  contains_string: overload('contains', [string, string], (text, part) => text.includes(part)),
  ends_with_string: overload('endsWith', [string, string], (text, end) => text.endsWith(end)),
  starts_with_string: overload('startsWith', [string, string], (text, start) =>
    text.startsWith(start),
  ),
  matches: matching,
  matches_string: matching,
}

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
const mapInsert: Library = {
  '@mapInsert_map_key_value': overload('cel.@mapInsert', [map, any, any], insert),
  '@mapInsert_map_map': overload('cel.@mapInsert', [map, map], insertAll),
}

/** The functions common to all profiles. */
export const standardLibrary: Library = {
  ...conversions,
  ...stringPredicates,
  ...optionals,
  ...mapInsert,
}

/** The functions that most policies call, which are always loaded. The rest is in extended.ts. */
export const coreLibrary: Library = {
  ...standardLibrary,
  ...strings,
  ...kubernetesLists,
  ...listExtension,
  ...sets,
}
