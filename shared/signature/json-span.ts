import { type Bytes, concat, equal, utf8 } from '../bytes.ts'
import type { JsonValue } from '../json.ts'
import { readJson } from './untrusted.ts'

const [QUOTE, BACKSLASH, COLON, COMMA] = [0x22, 0x5c, 0x3a, 0x2c]
const [OPEN_OBJECT, CLOSE_OBJECT, OPEN_LIST, CLOSE_LIST] = [0x7b, 0x7d, 0x5b, 0x5d]
const NULL = utf8('null')

/**
 * The bytes of the value under nested keys, found without parsing: an SBOM takes several times its
 * size once parsed. Exact for valid JSON whose keys have no escapes, and a guess for anything else.
 */
export function valueAt(json: Bytes, path: readonly string[]): Bytes | undefined {
  let start = skipSpace(json, 0)
  for (const key of path) {
    const found = memberAt(json, start, utf8(JSON.stringify(key)))
    if (found === undefined) return undefined
    start = found
  }
  return json.subarray(start, endOfValue(json, start))
}

/** The bytes of each item of a list that `valueAt` has found; none for any other value. */
export function* itemsOf(list: Bytes | undefined): Generator<Bytes> {
  if (list?.[0] !== OPEN_LIST) return
  let at = 0
  do {
    const start = skipSpace(list, at + 1)
    const end = endOfValue(list, start)
    if (end > start) yield list.subarray(start, end)
    at = skipSpace(list, end)
  } while (list[at] === COMMA)
}

/**
 * Parses a document with `null` in place of a value that `valueAt` found in it. The rest is parsed
 * strictly, so a second member of the same name is refused. Throws `JSON_INVALID`.
 */
export function readJsonWithout(json: Bytes, value: Bytes | undefined): JsonValue {
  if (value === undefined || value.length === 0) return readJson(json)
  const start = value.byteOffset - json.byteOffset
  return readJson(concat(json.subarray(0, start), NULL, json.subarray(start + value.length)))
}

/** The characters of a JSON string without escapes; undefined for any other value. */
export function plainString(value: Bytes | undefined): Bytes | undefined {
  if (value === undefined || value.length < 2 || value.includes(BACKSLASH)) return undefined
  return value[0] === QUOTE && value.at(-1) === QUOTE ? value.subarray(1, -1) : undefined
}

/** Where the value of a member begins, in the object that begins at `start`. */
function memberAt(json: Bytes, start: number, key: Bytes): number | undefined {
  if (json[start] !== OPEN_OBJECT) return undefined
  let at = start
  do {
    const name = skipSpace(json, at + 1)
    if (json[name] !== QUOTE) return undefined
    const end = endOfString(json, name)
    const colon = skipSpace(json, end)
    if (json[colon] !== COLON) return undefined
    const value = skipSpace(json, colon + 1)
    if (equal(json.subarray(name, end), key)) return value
    at = skipSpace(json, endOfValue(json, value))
  } while (json[at] === COMMA)
  return undefined
}

function endOfValue(json: Bytes, start: number): number {
  let depth = 0
  for (let at = start; at < json.length;) {
    const byte = json[at]
    const closes = byte === CLOSE_OBJECT || byte === CLOSE_LIST
    if (depth === 0 && (closes || byte === COMMA || isSpace(byte))) return at
    if (closes) depth--
    else if (byte === OPEN_OBJECT || byte === OPEN_LIST) depth++
    at = byte === QUOTE ? endOfString(json, at) : at + 1
    if (depth === 0 && (closes || byte === QUOTE)) return at
  }
  return json.length
}

/** The offset after the closing quote. */
function endOfString(json: Bytes, start: number): number {
  for (let at = start + 1; at < json.length; at++) {
    if (json[at] === QUOTE) return at + 1
    if (json[at] === BACKSLASH) at++
  }
  return json.length
}

function skipSpace(json: Bytes, start: number): number {
  let at = start
  while (isSpace(json[at])) at++
  return at
}

function isSpace(byte: number | undefined): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09
}
