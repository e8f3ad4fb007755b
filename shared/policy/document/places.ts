import { descend, type SourceNode } from '../../yaml/source-node.ts'
import type { Path } from './shape.ts'

/** A place in a file, one-based; columns count code points. */
export interface Place {
  line: number
  column: number
}

/** For errors without a position, such as those of a whole file. */
export const NO_PLACE: Place = { line: 0, column: 0 }

const SURROGATE_PAIR = /[\ud800-\udbff][\udc00-\udfff]/g

/** The text of a file, or the part of it that begins at `origin`. */
export class Source {
  readonly text: string
  readonly #origin: Place
  #lineStarts: number[] | undefined

  constructor(text: string, origin: Place = { line: 1, column: 1 }) {
    this.text = text
    this.#origin = origin
  }

  /** Like `place`, but the column counts UTF-16 code units. Also has the offsets of the line. */
  position(offset: number): Place & { lineStart: number; lineEnd: number } {
    this.#lineStarts ??= lineStartsOf(this.text)
    const starts = this.#lineStarts
    let index = 0
    for (let after = starts.length; after - index > 1;) {
      const middle = (index + after) >> 1
      if ((starts[middle] ?? 0) <= offset) index = middle
      else after = middle
    }
    const lineStart = starts[index] ?? 0
    return {
      line: this.#origin.line + index,
      column: offset - lineStart + (index === 0 ? this.#origin.column : 1),
      lineStart,
      lineEnd: (starts[index + 1] ?? this.text.length + 1) - 1,
    }
  }

  place(offset: number): Place {
    const { line, column, lineStart } = this.position(offset)
    // A line of compact JSON can have megabytes, too many to split into code points.
    const pairs = this.text.slice(lineStart, offset).match(SURROGATE_PAIR)
    return { line, column: column - (pairs?.length ?? 0) }
  }

  /** Where a message about a path should point: at a scalar, or else at the nearest key. */
  placeOf(root: SourceNode, path: Path, at?: 'key'): Place {
    const { node, isFound } = descend(root, path)
    const isScalar = isFound && node.children === undefined && node.anchored === undefined
    return this.place((isScalar && at !== 'key') || node.keyStart < 0 ? node.start : node.keyStart)
  }

  placeInText(root: SourceNode, path: Path, offset: number): Place {
    const { node, isFound } = descend(root, path)
    if (!isFound || node.children !== undefined) return NO_PLACE
    const { start, end } = node.anchored ?? node
    const written = this.text.slice(start, end)
    const value = typeof node.value === 'string' ? node.value : written
    const inset = written.startsWith('"') || written.startsWith("'") ? 1 : 0
    if (written.slice(inset, inset + value.length) === value) {
      return this.place(start + inset + offset)
    }
    if (written.startsWith('|')) return this.#placeInBlock(value, start, offset)
    const from = written.startsWith('>') ? written.indexOf('\n') : inset
    const body = written.slice(from, written.length - inset)
    return this.place(start + from + writtenOffset(body, value.slice(0, offset), written[0]))
  }

  /** In a `|` block, each line of the value is an indented line of the file. */
  #placeInBlock(value: string, start: number, offset: number): Place {
    const before = value.slice(0, offset).split('\n')
    const line = this.position(start).line + before.length
    const lineStart = this.#lineStarts?.[line - this.#origin.line]
    if (lineStart === undefined) return this.place(start)
    const written = this.text.slice(lineStart).split('\n', 1)[0] ?? ''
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

function lineStartsOf(text: string): number[] {
  const starts = [0]
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) starts.push(at + 1)
  return starts
}
