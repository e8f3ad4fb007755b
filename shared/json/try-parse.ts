import { fromUtf8 } from '../bytes.ts'
import { isJsonObject, type JsonObject, type JsonValue } from './value.ts'

/**
 * `JSON.parse`, or undefined for what is not JSON or not UTF-8. The parser's error is dropped, since
 * it quotes the text, which may be a secret. Numbers are JavaScript's: `parseJson` keeps them exact.
 */
export function tryParseJson(json: string | Uint8Array): JsonValue | undefined {
  try {
    return JSON.parse(typeof json === 'string' ? json : fromUtf8(json))
  } catch {
    return undefined
  }
}

/** Like `tryParseJson`, and undefined for any other value than an object. */
export function tryParseObject(json: string | Uint8Array): JsonObject | undefined {
  const value = tryParseJson(json)
  return isJsonObject(value) ? value : undefined
}
