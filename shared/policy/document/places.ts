import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  type LineCounter,
  type Node,
  Scalar,
  type YAMLMap,
} from 'yaml'
import { isMergeKey, keyText } from '../../yaml/reader.ts'
import type { Path } from './shape.ts'

/** A place in a file, one-based; columns count code points. */
export interface Place {
  line: number
  column: number
}

/** For faults without a position, such as those of a whole file. */
export const NO_PLACE: Place = { line: 0, column: 0 }

const SURROGATE_PAIR = /[\ud800-\udbff][\udc00-\udfff]/g

/** The text of a file and where its lines begin. */
export class Source {
  readonly #text: string
  readonly #lines: LineCounter

  constructor(text: string, lines: LineCounter) {
    this.#text = text
    this.#lines = lines
  }

  startsWith(text: string, offset: number): boolean {
    return this.#text.startsWith(text, offset)
  }

  place(offset: number): Place {
    const { line, col } = this.#lines.linePos(offset)
    if (line === 0) return { line: 1, column: 1 }
    // A line of compact JSON can have megabytes, too many to split into code points.
    const pairs = this.#text.slice(offset - (col - 1), offset).match(SURROGATE_PAIR)
    return { line, column: col - (pairs?.length ?? 0) }
  }

  placeInText(node: Node | null, offset: number): Place {
    if (!isScalar(node) || node.range === undefined || node.range === null) return NO_PLACE
    const [start, end] = node.range
    if (typeof node.value !== 'string') return this.place(start)
    const written = this.#text.slice(start, end)
    const inset = written.startsWith('"') || written.startsWith("'") ? 1 : 0
    if (written.slice(inset, inset + node.value.length) === node.value) {
      return this.place(start + inset + offset)
    }
    if (node.type === Scalar.BLOCK_LITERAL) return this.#placeInBlock(node.value, start, offset)
    const from = node.type === Scalar.BLOCK_FOLDED ? written.indexOf('\n') : inset
    const body = written.slice(from, written.length - inset)
    return this.place(start + from + writtenOffset(body, node.value.slice(0, offset), written[0]))
  }

  /** In a `|` block, each line of the value is an indented line of the file. */
  #placeInBlock(value: string, start: number, offset: number): Place {
    const before = value.slice(0, offset).split('\n')
    const header = this.place(start).line
    const line = header + before.length
    const lineStart = this.#lines.lineStarts[line - 1]
    if (lineStart === undefined) return this.place(start)
    const written = this.#text.slice(lineStart).split('\n', 1)[0] ?? ''
    const text = value.split('\n')[before.length - 1] ?? ''
    const indent = written.indexOf(text)
    const column = [...(before.at(-1) ?? '')].length + Math.max(indent, 0) + 1
    return { line, column }
  }
}

/** One character of a value, as it is written between each kind of quotes. */
const QUOTED_CHARACTER: Readonly<Record<string, RegExp>> = {
  '"': /\\(?:x..|u[dD][89abAB]..\\u....|u....|U........|.)|[^ \t\r\n]/gsu,
  "'": /''|[^ \t\r\n]/gu,
}
const VISIBLE_CHARACTER = /[^ \t\r\n]/gu
const ESCAPED_SPACE = /^\\(?:[ \t\r\ntrn]|[xuU]0*(?:9|[aAdD]|20))$/

/** Where a scalar goes on after `before`. Folding changes only white space, so the rest is counted. */
function writtenOffset(body: string, before: string, quote = ''): number {
  let left = before.match(VISIBLE_CHARACTER)?.length ?? 0
  for (const match of body.matchAll(QUOTED_CHARACTER[quote] ?? VISIBLE_CHARACTER)) {
    if (!ESCAPED_SPACE.test(match[0]) && left-- === 0) return match.index
  }
  return body.trimEnd().length
}

/** The node a path leads to, and the offset a message about it should point at. */
export function locate(
  document: Document,
  path: Path,
  at?: 'key',
): { node: Node | null; offset: number } {
  let node: Node | null = document.contents
  let offset = node?.range?.[0] ?? 0
  for (const [index, step] of path.entries()) {
    const parent = resolved(document, node)
    const found = child(document, parent, step)
    if (found === undefined) return { node: null, offset }
    node = found.node
    const isLast = index === path.length - 1
    const pointAtValue = isScalar(node) && isLast && at !== 'key'
    offset = (pointAtValue ? node?.range?.[0] : (found.key ?? node?.range?.[0])) ?? offset
  }
  return { node: resolved(document, node), offset }
}

/** The child of a map or list, with the offset of its key if it has one. */
function child(
  document: Document,
  parent: Node | null,
  step: string | number,
): { node: Node | null; key?: number } | undefined {
  if (isSeq(parent) && typeof step === 'number') {
    return step < parent.items.length ? { node: parent.items[step] as Node | null } : undefined
  }
  if (!isMap(parent)) return undefined
  const pair = parent.items.find(({ key }) => !isMergeKey(key) && keyText(key) === step)
  if (pair === undefined) return mergedChild(document, parent, step)
  const key = (pair.key as Node | null)?.range?.[0]
  return { node: pair.value as Node | null, ...(key === undefined ? {} : { key }) }
}

/** Looks up a child in the maps merged in with `<<`. */
function mergedChild(
  document: Document,
  parent: YAMLMap,
  step: string | number,
): ReturnType<typeof child> {
  for (const { key, value } of parent.items) {
    if (!isMergeKey(key)) continue
    const target = resolved(document, value as Node | null)
    for (const map of isSeq(target) ? target.items : [target]) {
      const found = child(document, resolved(document, map as Node | null), step)
      if (found !== undefined) return found
    }
  }
  return undefined
}

function resolved(document: Document, node: Node | null): Node | null {
  return isAlias(node) ? (node.resolve(document) ?? null) : node
}
