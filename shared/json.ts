/** JSON that keeps what CEL needs and JavaScript numbers lose: 64-bit integers, and `1.0`. */

export { estimateMemory } from './json/memory.ts'
export { decodeJson, type ParseOptions, parseJson } from './json/parse.ts'
export {
  copyJson,
  getOwn,
  isJsonEqual,
  isJsonObject,
  isRecord,
  JsonDouble,
  type JsonObject,
  type JsonValue,
  mapStrings,
  setOwn,
} from './json/value.ts'
export { canonicalJson, goJson, goJsonInOrder, goJsonString, stringifyJson } from './json/write.ts'
