import { isJsonEqual, type JsonValue } from '../json.ts'
import { MAX_YAML_ALIASES } from '../limits/inputs.ts'
import { checkSize } from './parser.ts'
import type { Repeats } from './parts.ts'
import { resolve, toJsonValue, toKey } from './scalars.ts'
import { createListNode, createNode, type SourceNode, SourceNodeFields } from './source-node.ts'
import {
  type Alias,
  fail,
  type MapSyntax,
  type Scalar,
  STANDARD_TAG,
  type Syntax,
  type TextError,
  YamlError,
} from './syntax.ts'

export interface ReadOptions {
  /** Of one document, aliases expanded. */
  maxValues: number
  repeats: Repeats
  /**
   * Also takes what YAML 1.2 allows and kubectl does not, such as `"\/"` or a tab on an empty line.
   * That is for files that are not on their way to a cluster.
   */
  isLenient?: boolean
  /** Gives every scalar as its text, so that `1.10` keeps its zero. */
  keepsText?: boolean
}

const BAD_MERGE = 'map merge requires map or sequence of maps as the value'

/** Makes of a document's syntax the JSON that the API server gets from kubectl. */
export class ValueBuilder {
  /** What keeps the document from being JSON. Null stands for each such value. */
  readonly errors: TextError[] = []
  /** The keys that `any` has let through. */
  readonly repeated: TextError[] = []
  readonly #options: ReadOptions
  #values = 0
  #aliases = 0

  constructor(options: ReadOptions) {
    this.#options = options
  }

  /** Throws `YamlError` if aliases make the document too large. */
  build(node: Syntax, depth: number): SourceNode {
    const { start } = node
    checkSize(start, ++this.#values, this.#options.maxValues, depth)
    if (node.kind === 'scalar') return createNode(this.#toValue(node), start, node.end)
    if (node.kind === 'map') return this.#buildMap(node, depth)
    if (node.kind === 'list') {
      const items = node.items.map((item) => this.build(item, depth + 1))
      return createListNode(items, start)
    }
    const anchored = this.build(this.#follow(node), depth + 1)
    return { ...anchored, start, end: node.end, anchored }
  }

  #follow({ start, target }: Alias): Syntax {
    if (++this.#aliases > MAX_YAML_ALIASES)
      fail(start, `more than ${MAX_YAML_ALIASES} aliases expanded in one document`)
    return target
  }

  #toValue(node: Scalar): JsonValue {
    try {
      return this.#options.keepsText ? node.text : toJsonValue(node)
    } catch (thrown) {
      this.#note(thrown)
      return null
    }
  }

  #note(thrown: unknown): void {
    if (!(thrown instanceof YamlError)) throw thrown
    this.errors.push({ message: thrown.message, offset: thrown.offset })
  }

  /** Unlike the YAML specification, kubectl lets a merge overwrite earlier keys. */
  #buildMap({ start, entries }: MapSyntax, depth: number): SourceNode {
    const fields = new SourceNodeFields()
    const written = new Map<string, WrittenEntry>()
    for (const { key, value } of entries) {
      const node = this.build(value, depth + 1)
      if (isMergeKey(key)) {
        this.#merge(key, node, fields)
        continue
      }
      const entry = this.#readKey(key, node.value)
      if (entry === undefined) continue
      const earlier = written.get(entry.name)
      if (earlier !== undefined) this.#checkRepeat(key, earlier, entry)
      written.set(entry.name, entry)
      fields.set(entry.name, node, key.start, 'end' in key ? key.end : key.start)
    }
    return fields.toNode(start)
  }

  /** Go takes numbers, booleans and aliases of them as keys, but not null or collections. */
  #readKey(key: Syntax, value: JsonValue): WrittenEntry | undefined {
    const node = key.kind === 'alias' ? this.#follow(key) : key
    try {
      const resolved = node.kind === 'scalar' ? resolve(node) : null
      const name = toKey(resolved)
      if (name !== undefined) return { name, resolved, value }
      const message =
        resolved === null
          ? 'a key must be a string, a number or a boolean'
          : 'this number is too large for a key: put it in quotes'
      this.errors.push({ message, offset: key.start })
    } catch (thrown) {
      this.#note(thrown)
    }
    return undefined
  }

  #checkRepeat(key: Syntax, earlier: WrittenEntry, later: WrittenEntry): void {
    const { repeats } = this.#options
    const isEqual = isJsonEqual(earlier.value, later.value)
    if (repeats === 'equal' && isEqual) return
    // Go takes `1` and `"1"` for two keys, and chance decides which of them gets into the JSON.
    const isSure = isEqual || earlier.resolved === later.resolved
    const list = repeats === 'any' && isSure ? this.repeated : this.errors
    list.push({ message: `key ${JSON.stringify(later.name)} occurs twice`, offset: key.start })
  }

  /** A merge key names one map, or several of which the first wins. */
  #merge(key: Syntax, value: SourceNode, into: SourceNodeFields): void {
    const { isLenient, maxValues } = this.#options
    // kubectl takes a list only where it is written out.
    const named =
      Array.isArray(value.children) && (isLenient || !value.anchored) ? value.children : [value]
    const maps = named.map(({ children }) => children)
    if (!maps.every((map) => map instanceof Map)) {
      this.errors.push({ message: BAD_MERGE, offset: key.start })
      return
    }
    for (const map of maps.reverse()) {
      // Merges within merges copy the same entries again and again.
      this.#values += map.size
      checkSize(key.start, this.#values, maxValues, 0)
      for (const [name, field] of map) into.set(name, field, field.keyStart, field.keyEnd)
    }
  }
}

interface WrittenEntry {
  name: string
  resolved: ReturnType<typeof resolve>
  value: JsonValue
}

/** True for a `<<` that brings the entries of other maps. yq writes it as `!!merge <<`. */
function isMergeKey(key: Syntax): boolean {
  if (key.kind !== 'scalar' || key.text !== '<<') return false
  return key.tag === undefined ? key.isPlain : key.tag === '!' || key.tag === `${STANDARD_TAG}merge`
}
