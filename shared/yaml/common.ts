import type { JsonValue } from '../json.ts'
import { MAX_JSON_DEPTH } from '../limits/inputs.ts'
import { CommonTokens, giveUp, UNCOMMON } from './common-tokens.ts'
import { createListNode, createNode, type SourceNode, SourceNodeFields } from './source-node.ts'

/** A YAML key without `?`, characters: parsers look no further for its colon. */
const MAX_YAML_KEY_CHARS = 1024

/**
 * Reads a document in the YAML that manifests are commonly written in, several times as fast as
 * the library. Undefined for all else: anchors, tags, merges, `?` keys, tabs and every mistake.
 * Each line of the text must end in a line feed alone.
 */
export function readCommonYaml(
  text: string,
  maxValues: number,
): { root: SourceNode; comments: readonly number[] } | undefined {
  if (!text.endsWith('\n') || /^(?:---|\.\.\.)|\ufeff/m.test(text)) return undefined
  const tokens = new CommonTokens(text)
  try {
    return { root: new CommonParser(tokens, maxValues).document(), comments: tokens.comments }
  } catch (thrown) {
    // A scalar of millions of words exhausts the stack of a regular expression.
    if (thrown === UNCOMMON || thrown instanceof RangeError) return undefined
    throw thrown
  }
}

/** Outside brackets, each method stops at the first token of the line after what it has read. */
class CommonParser {
  readonly #tokens: CommonTokens
  #valuesLeft: number

  constructor(tokens: CommonTokens, maxValues: number) {
    this.#tokens = tokens
    this.#valuesLeft = maxValues - 1
  }

  document(): SourceNode {
    const tokens = this.#tokens
    tokens.skip()
    if (tokens.column < 0) return createNode(null, 0, 0)
    const root = this.#node(-1, 1, true)
    return tokens.column < 0 && root.children !== undefined ? root : giveUp()
  }

  /** `indent` is the column of its parent. No block collection may open on the line of a key. */
  #node(indent: number, depth: number, mayOpen: boolean): SourceNode {
    const tokens = this.#tokens
    const start = tokens.at
    const first = tokens.text[start]
    if (first === '|' || first === '>') return tokens.block(indent)
    if (first === '[' || first === '{') {
      const node = this.#flow(depth)
      return tokens.skip() ? node : giveUp()
    }
    if (mayOpen && tokens.isAt('-')) return this.#list(depth)
    const value = tokens.scalar(false)
    if (mayOpen && tokens.isAt(':')) return this.#map(value, start, depth)
    const end = tokens.at
    if (!tokens.skip()) giveUp()
    return tokens.column > indent ? tokens.folded(start, indent) : createNode(value, start, end)
  }

  #list(depth: number): SourceNode {
    const tokens = this.#tokens
    const { at: start, column } = tokens
    const items: SourceNode[] = []
    while (tokens.column === column && tokens.isAt('-')) {
      this.#count(depth)
      const after = ++tokens.at
      tokens.skip()
      items.push(tokens.column > column ? this.#node(column, depth + 1, true) : tokens.empty(after))
    }
    return tokens.column > column ? giveUp() : createListNode(items, start)
  }

  #map(firstKey: JsonValue, start: number, depth: number): SourceNode {
    const tokens = this.#tokens
    const { column } = tokens
    const fields = new SourceNodeFields()
    for (let key = firstKey, keyStart = start; ; key = tokens.scalar(false)) {
      if (!tokens.isAt(':')) giveUp()
      this.#count(depth)
      const name = this.#name(key, keyStart, fields)
      const keyEnd = tokens.at++
      fields.set(name, this.#afterKey(column, depth + 1), keyStart, keyEnd)
      if (tokens.column !== column) return tokens.column > column ? giveUp() : fields.toNode(start)
      keyStart = tokens.at
    }
  }

  #afterKey(column: number, depth: number): SourceNode {
    const tokens = this.#tokens
    const after = tokens.at
    const isBelow = tokens.skip()
    if (tokens.column > column) return this.#node(column, depth, isBelow)
    return tokens.column === column && tokens.isAt('-') ? this.#list(depth) : tokens.empty(after)
  }

  /** Unlike the library, Go does not mind how lines are indented between brackets or quotes. */
  #flow(depth: number): SourceNode {
    const tokens = this.#tokens
    const start = tokens.at
    const first = tokens.text[start]
    if (first !== '[' && first !== '{') return createNode(tokens.scalar(true), start, tokens.at)
    const fields = first === '{' ? new SourceNodeFields() : undefined
    const items: SourceNode[] = []
    const closing = first === '{' ? '}' : ']'
    do {
      tokens.at++
      tokens.skip()
      if (tokens.text[tokens.at] === closing) break
      this.#count(depth)
      if (fields === undefined) items.push(this.#flow(depth + 1))
      else this.#flowField(fields, depth + 1)
      tokens.skip()
    } while (tokens.text[tokens.at] === ',')
    if (tokens.text[tokens.at++] !== closing) giveUp()
    return fields?.toNode(start) ?? createListNode(items, start)
  }

  #flowField(fields: SourceNodeFields, depth: number): void {
    const tokens = this.#tokens
    const keyStart = tokens.at
    const name = this.#name(tokens.scalar(true), keyStart, fields)
    if (!tokens.isAt(':') && !(tokens.text[keyStart] === '"' && tokens.text[tokens.at] === ':')) {
      giveUp()
    }
    const keyEnd = tokens.at++
    tokens.skip()
    fields.set(name, this.#flow(depth), keyStart, keyEnd)
  }

  /** Checks the key that was just read. */
  #name(key: JsonValue, start: number, fields: SourceNodeFields): string {
    const { at, lineStart, text } = this.#tokens
    if (start < lineStart || at - start > MAX_YAML_KEY_CHARS || key === '<<') giveUp()
    const isText = typeof key === 'string'
    if (!isText && typeof key !== 'boolean' && !/^[1-9]\d{0,14}$|^0$/.test(text.slice(start, at)))
      giveUp()
    const name = isText ? key : String(key)
    return fields.has(name) ? giveUp() : name
  }

  #count(depth: number): void {
    if (--this.#valuesLeft < 0 || depth >= MAX_JSON_DEPTH) giveUp()
  }
}
