import type { Cursor } from './cursor.ts'
import { endOfMatch } from './parts.ts'
import { type Alias, fail, STANDARD_TAG, type Syntax } from './syntax.ts'

/** The anchor and the tag in front of a value. */
export interface Properties {
  /** Its `node` is missing until the value has ended. */
  anchor?: { node?: Syntax }
  tag?: string
}

export type Anchors = Map<string, NonNullable<Properties['anchor']>>

const NAME = /[&*][\w-]+(?=[ \t\n?:,\]}%@`])/y
const LENIENT_NAME = /[&*][^ \t\n,[\]{}]*[^ \t\n,[\]{}:](?=[ \t\n:,\]}])/y
const TAG = /!(?:<[\w;/?:@&=+$,.!~*'()[\]%-]+>|[\w;/?:@&=+$,.!~*'()[\]%-]*)(?=[ \t\n])/y
const LENIENT_TAG = /!(?:<[^ \t\n>]+>|[\w;/?:@&=+$.!~*'()%-]*)(?=[ \t\n,\]}])/y
const EXPRESSION = / +(?:[A-Za-z_]\w*[.([]|\()/y

const UNKNOWN_TAG = 'unknown tag: a value that starts with ! must be quoted'
const TWICE = 'a value can have only one anchor and one tag: if this is text, it must be quoted'

/** Reads the anchor and the tag that stand here on one line, if there are any. */
export function readProperties(cursor: Cursor, anchors: Anchors): Properties | undefined {
  let found: Properties | undefined
  for (let next = cursor.text[cursor.at]; next === '&' || next === '!';) {
    const { at } = cursor
    if (next === '!') found = joinProperties(found, { tag: readTag(cursor) }, at)
    else {
      const anchor = {}
      anchors.set(readName(cursor), anchor)
      found = joinProperties(found, { anchor }, at)
    }
    next = cursor.skipBlanks()
  }
  return found
}

export function joinProperties(
  first: Properties | undefined,
  second: Properties | undefined,
  offset: number,
): Properties | undefined {
  if (first === undefined || second === undefined) return first ?? second
  if ((first.anchor && second.anchor) || (first.tag && second.tag)) fail(offset, TWICE)
  return { ...first, ...second }
}

/** Gives a value that has ended its anchor and its tag. kubectl ignores the tag of a collection. */
export function applyProperties(node: Syntax, properties: Properties | undefined): Syntax {
  if (properties === undefined) return node
  if (node.kind === 'alias') fail(node.start, 'an alias cannot have an anchor or a tag')
  if (node.kind === 'scalar') node.tag = properties.tag
  if (properties.anchor) properties.anchor.node = node
  return node
}

export function readAlias(cursor: Cursor, anchors: Anchors): Alias {
  const start = cursor.at
  const { node } =
    anchors.get(readName(cursor)) ??
    fail(start, 'this alias has no anchor before it: a value that starts with * must be quoted')
  const target = node ?? fail(start, 'aliases form a cycle: this one is inside its own anchor')
  return { kind: 'alias', start, end: cursor.at, target }
}

function readName(cursor: Cursor): string {
  const { text, at } = cursor
  const message = `an anchor may only have letters, digits, - and _: a value that starts with ${text[at]} must be quoted`
  cursor.at = endOfMatch(text, cursor.isLenient ? LENIENT_NAME : NAME, at) ?? fail(at, message)
  return text.slice(at + 1, cursor.at)
}

function readTag(cursor: Cursor): string {
  const { text, at } = cursor
  cursor.at = endOfMatch(text, cursor.isLenient ? LENIENT_TAG : TAG, at) ?? fail(at, UNKNOWN_TAG)
  const written = text.slice(at, cursor.at)
  // A prefix such as `!name!` needs a directive, and kubectl reads none.
  if (/^!(?:[\w-]+!|!$)/.test(written)) fail(at, UNKNOWN_TAG)
  const tag = decodeTag(written.replace(/^!<(.*)>$/, '$1').replace(/^!!/, STANDARD_TAG), at)
  // kubectl takes the `!` of `! has(a.b)` for a tag, which turns that expression into its opposite.
  const isNegation = written === '!' && endOfMatch(text, EXPRESSION, cursor.at) !== undefined
  if (isNegation || (tag !== '!' && !tag.startsWith(STANDARD_TAG)))
    cursor.losses.push({ message: UNKNOWN_TAG, offset: at })
  return tag
}

function decodeTag(written: string, offset: number): string {
  try {
    return decodeURIComponent(written)
  } catch {
    return fail(offset, UNKNOWN_TAG)
  }
}
