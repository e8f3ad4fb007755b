import {
  CST,
  type Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  type Pair,
  parseAllDocuments,
  visit,
  type YAMLMap,
} from 'yaml'
import { fieldAt } from '../../../../json/fields.ts'
import { isJsonObject, type JsonValue, setOwn } from '../../../../json.ts'
import { withLineFeeds } from '../../../../yaml/parts.ts'
import { resolve, toKey } from '../../../../yaml/scalars.ts'
import { createScalar } from '../../../../yaml/syntax.ts'
import { grouped } from '../../../grouped.ts'
import type { FieldEdit } from '../edit.ts'

/** Text that replaces a stretch of a document. */
export interface TextSplice {
  start: number
  end: number
  text: string
}

export function createInsertion(at: number, text: string): TextSplice {
  return { start: at, end: at, text }
}

/** Insertions at one offset keep their order. */
export function applySplices(text: string, splices: readonly TextSplice[]): string {
  let [result, at] = ['', 0]
  for (const splice of [...splices].sort((a, b) => a.start - b.start || a.end - b.end)) {
    result += text.slice(at, splice.start) + splice.text
    at = Math.max(at, splice.end)
  }
  return result + text.slice(at)
}

/** Where a node or a pair starts. */
export function getStart(node: unknown): number {
  if (isPair(node)) return getStart(node.key)
  return isNode(node) ? (node.range?.[0] ?? 0) : 0
}

/** The scalar, alias or flow collection that a node or a pair ends with. */
export function findLastLeaf(node: unknown): Node | undefined {
  if (isPair(node)) return findLastLeaf(node.value ?? node.key)
  if (isCollection(node) && !node.flow) return findLastLeaf(node.items.at(-1))
  return isNode(node) ? node : undefined
}

export function isBlockScalar(node: unknown): boolean {
  return isScalar(node) && (node.type === 'BLOCK_LITERAL' || node.type === 'BLOCK_FOLDED')
}

/** One YAML or JSON document, with its syntax tree and its formatting style. */
export class EditedSource {
  readonly text: string
  readonly root: Node | null
  readonly newline: string
  readonly isJson: boolean
  /** One level of indentation. */
  readonly unit: string
  /** The anchors that an alias refers to. */
  readonly aliased = new Set<string>()
  readonly #lines = new LineCounter()
  readonly #document: Document | undefined
  readonly #pairs = new Map<YAMLMap, Map<string | undefined, Pair>>()
  #comments: Map<number, string> | undefined

  constructor(text: string) {
    this.text = text
    const document: Document | undefined = parseAllDocuments(withLineFeeds(text), {
      lineCounter: this.#lines,
      prettyErrors: false,
      // The library would compare every pair of keys.
      uniqueKeys: false,
      schema: 'failsafe',
    })[0]
    const root = document?.errors.length === 0 ? document.contents : null
    this.root = root
    this.#document = document
    this.newline = /\r\n?|\n/.exec(text)?.[0] ?? '\n'
    this.isJson = isMap(root) && root.flow === true && text[getStart(root.items[0])] === '"'
    this.unit = this.#unitIn(root) || '  '
    if (text.includes('*')) visit(root, { Alias: (_, { source }) => void this.aliased.add(source) })
  }

  pair(map: YAMLMap, key: string | number): Pair | undefined {
    const pairs =
      this.#pairs.get(map) ?? new Map(map.items.map((pair) => [this.#getName(pair.key), pair]))
    this.#pairs.set(map, pairs)
    return pairs.get(String(key))
  }

  child(node: unknown, step: string | number): unknown {
    if (isMap(node)) return this.pair(node, step)?.value
    return isSeq(node) && typeof step === 'number' ? node.items[step] : undefined
  }

  /** Where a node or a pair ends, before any comment or line end. */
  endOf(node: unknown): number {
    const leaf = findLastLeaf(node)
    const [start = 0, end = 0] = leaf?.range ?? []
    if (start === end) return this.beforeBlanks(end)
    return isBlockScalar(leaf) ? this.beforeNewline(end) : end
  }

  textOf(node: unknown): string {
    return this.text.slice(getStart(node), this.endOf(node))
  }

  commentsIn(start: number, end: number): string[] {
    return [...this.text.slice(start, end).matchAll(/#/g)].flatMap(({ index }) => {
      this.#comments ??= commentsByOffset(this.text)
      return this.#comments.get(start + index) ?? []
    })
  }

  offsetOf(line: number, column: number): number {
    return (this.#lines.lineStarts[line - 1] ?? 0) + column - 1
  }

  lineStart(at: number): number {
    return at - this.#lines.linePos(at).col + 1
  }

  lineEnd(at: number): number {
    return this.after(/[^\r\n]*/y, at)
  }

  startsLine(at: number): boolean {
    return this.beforeBlanks(at) === this.lineStart(at)
  }

  /** The white space that the line starts with. */
  indentAt(at: number): string {
    const start = this.lineStart(at)
    return this.text.slice(start, this.after(/[ \t]*/y, start))
  }

  /** The spaces that line something up with a node. */
  alignedWith(node: unknown): string {
    return ' '.repeat(getStart(node) - this.lineStart(getStart(node)))
  }

  /** The end of a sticky pattern, or `at` if it does not match there. */
  after(pattern: RegExp, at: number): number {
    pattern.lastIndex = at
    return pattern.test(this.text) ? pattern.lastIndex : at
  }

  beforeBlanks(at: number): number {
    let start = at
    while (this.text[start - 1] === ' ' || this.text[start - 1] === '\t') start--
    return start
  }

  beforeNewline(at: number): number {
    const end = this.text[at - 1] === '\n' ? at - 1 : at
    return this.text[end - 1] === '\r' ? end - 1 : end
  }

  /** The name that kubectl gives a key, such as `true` for `yes`. */
  #getName(key: unknown): string | undefined {
    const node = isAlias(key) && this.#document ? key.resolve(this.#document) : key
    if (!isScalar(node)) return undefined
    const scalar = createScalar(node.source ?? '', 0, 0, node.type === 'PLAIN')
    try {
      return toKey(resolve({ ...scalar, tag: node.tag }))
    } catch {
      return undefined
    }
  }

  #unitIn(node: unknown): string {
    if (isSeq(node)) return this.#unitIn(node.items[0])
    for (const { key, value } of isMap(node) ? node.items : []) {
      const first = isMap(value) ? value.items[0] : undefined
      const unit =
        first && this.startsLine(getStart(first))
          ? this.indentAt(getStart(first)).slice(this.alignedWith(key).length)
          : this.#unitIn(value)
      if (unit !== '') return unit
    }
    return ''
  }
}

/** Tokens of the lexer that stand for no text. */
const MARKERS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]

function commentsByOffset(text: string): Map<number, string> {
  const comments = new Map<number, string>()
  let offset = 0
  for (const token of new Lexer().lex(withLineFeeds(text))) {
    if (token.startsWith('#')) comments.set(offset, token.trimEnd())
    if (!MARKERS.includes(token)) offset += token.length
  }
  return comments
}

/** What the edited text must read as. Undefined for a value that is removed. */
export function withEdits(
  value: JsonValue | undefined,
  edits: readonly FieldEdit[],
  depth = 0,
): JsonValue | undefined {
  const [first] = edits
  if (first === undefined) return value
  if (first.path.length === depth) return first.fix.type === 'set' ? first.fix.value : undefined
  const below = grouped(edits, ({ path }) => path[depth] ?? '')
  const edited = (step: string | number) =>
    withEdits(fieldAt(value, step), below.get(step) ?? [], depth + 1)
  if (Array.isArray(value))
    return value.map((_, index) => edited(index)).filter((item) => item !== undefined)
  const copy = isJsonObject(value) ? { ...value } : {}
  for (const step of below.keys()) {
    const member = edited(step)
    if (member === undefined) delete copy[step]
    else setOwn(copy, String(step), member)
  }
  return copy
}
