import { Cursor } from './cursor.ts'
import { Parser } from './parser.ts'
import { endOfMatch, searchFrom } from './parts.ts'
import type { SourceNode } from './source-node.ts'
import { type TextError, YamlError } from './syntax.ts'
import { type ReadOptions, ValueBuilder } from './values.ts'

export interface YamlDocument {
  /** Undefined if the document is empty or `failure` is set. It counts only without `errors`. */
  root: SourceNode | undefined
  /** The syntax error or the limit at which the reading stopped. */
  failure: TextError | undefined
  /** The failure, or else each value that keeps the document from being JSON. */
  errors: readonly TextError[]
  /** Where kubectl reads on, and silently drops something that is written. */
  losses: readonly TextError[]
  /** The keys that `any` has let through. */
  repeated: readonly TextError[]
  /** Where each comment starts. */
  comments: readonly number[]
}

/** A line that ends one document and starts the next, even between quotes. */
const MARKER = /(?:---|\.\.\.)(?<=(?:^\ufeff?|\n)...)(?=[ \t\n])/g
const DIRECTIVE = /%(?:YAML|TAG)[ \t][^\n]*/y

/**
 * Reads the documents of a text whose lines end in line feeds, as kubectl does: YAML 1.1 with Go's
 * rules. Every manifest and policy goes through here. It never throws.
 */
export function* readYamlDocuments(written: string, options: ReadOptions): Generator<YamlDocument> {
  // kubectl ends the last line too, which shows in a block scalar.
  const text = written.endsWith('\n') ? written : `${written}\n`
  for (let start = 0; start < text.length;) {
    const end = searchFrom(text, MARKER, start)
    yield readDocument(text.slice(0, end), start, written.length, options)
    start = end + '---'.length
  }
}

function readDocument(text: string, from: number, end: number, options: ReadOptions): YamlDocument {
  const { isLenient = false, maxValues } = options
  const cursor = new Cursor(text, from, isLenient)
  const { comments, losses } = cursor
  const builder = new ValueBuilder(options)
  const { errors, repeated } = builder
  try {
    const startsLine = skipPreamble(cursor)
    const syntax = new Parser(cursor, maxValues).parse(startsLine)
    const root = syntax && builder.build(syntax, 1)
    return { root, failure: undefined, errors, losses, repeated, comments }
  } catch (thrown) {
    if (!(thrown instanceof YamlError)) throw thrown
    // After an unknown tag, as in `!a || b`, the rest of the line is misread, so the tag is the cause.
    const lineStart = text.lastIndexOf('\n', thrown.offset - 1)
    const tag = losses.find((each) => each.offset > lineStart)
    const { message, offset, kind }: TextError = tag ?? thrown
    const failure = { message, offset: Math.min(offset, end), ...(kind && { kind }) }
    return { root: undefined, failure, errors: [failure], losses: [], repeated: [], comments }
  }
}

/** Moves to the first token after a byte order mark and directives, which change nothing. */
function skipPreamble(cursor: Cursor): boolean {
  const { text } = cursor
  const startsLine = cursor.skip()
  while (cursor.column === 0) {
    const { at } = cursor
    if (text[at] === '\ufeff') {
      if (at > 0) cursor.tolerate(at, 'a byte order mark is only allowed at the start of a file')
      cursor.lineStart = ++cursor.at
    } else {
      cursor.at = endOfMatch(text, DIRECTIVE, at) ?? at
      if (cursor.at === at) break
      cursor.tolerate(at, 'kubectl cannot read % directives: remove this line')
    }
    cursor.skip()
  }
  return startsLine
}
