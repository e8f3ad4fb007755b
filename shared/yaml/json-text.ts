import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../json.ts'
import { endOfMatch } from './parts.ts'
import { createNode, type SourceNode } from './source-node.ts'

const IN_STRING = /[^"\\\r\n]*/y
const UNREMARKABLE = /[^"{}[\]#'&]*/y
const BETWEEN_VALUES = /[\s,:]*/y
const LITERAL = /[^\s,\]}]*/y

/** The offset after the string that opens at `start`. One that is not closed ends with its line. */
function endOfString(text: string, start: number): number {
  for (let at = start + 1; ; at += 2) {
    at = endOfMatch(text, IN_STRING, at) ?? text.length
    if (text[at] !== '\\') return text[at] === '"' ? at + 1 : at
  }
}

/**
 * The offset after the value at `start`, found by counting brackets. One that was cut off ends
 * where the next object of a stream begins. Undefined if it has the comments, quotes or anchors of
 * YAML.
 */
export function endOfJson(text: string, start: number): number | undefined {
  if (text[start] === '"') return endOfString(text, start)
  if (text[start] !== '{' && text[start] !== '[') return endOfMatch(text, LITERAL, start)
  let depth = 0
  for (let at = start; at < text.length; at = endOfMatch(text, UNREMARKABLE, at) ?? text.length) {
    const character = text[at]
    if (character === '{' && depth > 0 && startsAnew(text, at)) return at
    if (character === '{' || character === '[') depth++
    else if (character === '}' || character === ']') depth--
    else if (character !== '"') return undefined
    at = character === '"' ? endOfString(text, at) : at + 1
    if (depth === 0) return at
  }
  return text.length
}

/** True at the start of a line where no value can follow what came before. */
function startsAnew(text: string, at: number): boolean {
  return endOfMatch(text, /(?<=[\r\n])(?<![[,:]\s*)/y, at) !== undefined
}

/** Where the parts of a value stand in the JSON text that it was parsed from. */
export function parseJsonNodes(text: string, root: JsonValue): SourceNode {
  let at = 0
  const next = () => {
    at = endOfMatch(text, BETWEEN_VALUES, at) ?? at
    return at
  }
  const read = (value: JsonValue): SourceNode => {
    const start = next()
    if (!Array.isArray(value) && !isJsonObject(value)) {
      at = endOfJson(text, start) ?? start
      return createNode(value, start, at)
    }
    at++
    const children = Array.isArray(value) ? value.map(read) : readFields(value)
    at = next() + 1
    return createNode(value, start, start, children)
  }
  const readFields = (object: JsonObject) => {
    const fields = new Map<string, SourceNode>()
    while (text[next()] === '"') {
      const key = read('')
      const name = String(JSON.parse(text.slice(key.start, key.end)))
      const field = read(getOwn(object, name) ?? null)
      field.keyStart = key.start
      field.keyEnd = key.end
      fields.set(name, field)
    }
    return fields
  }
  return read(root)
}
