import { CST, Lexer } from 'yaml'
import { MAX_JSON_DEPTH } from '../limits/inputs.ts'
import { MAX_LISTED_ERRORS } from '../limits/review.ts'
import type { TextError } from './syntax.ts'

/** An invisible or look-alike character, as pasted from web pages and word processors. */
export interface Lookalike extends TextError {
  written: string
  meant: string
}

/** What to look for, what it is called, and what was meant. */
const KINDS: readonly (readonly [RegExp, string, string])[] = [
  [/[\u00a0\u2007\u202f]/u, 'a no-break space', ' '],
  [/(?! )\p{Zs}/u, 'a typographic space', ' '],
  [/\p{Cf}/u, 'an invisible character', ''],
  [/[\u201c-\u201f]/u, 'a typographic quote', '"'],
  [/[\u2018-\u201b]/u, 'a typographic quote', "'"],
  [/[\u2010-\u2014\u2212]/u, 'a typographic dash', '-'],
  [/\uff1a/u, 'a full-width colon', ':'],
]
const FENCE = /(?<=^|\n)```.*/u
const ANY = new RegExp(
  [FENCE, ...KINDS.map(([each]) => each)].map((each) => each.source).join('|'),
  'gu',
)

/** Keys whose values, and all below them, are for people to read. */
const PROSE = /^(message|annotations|description)$/
const CEL_TEXT = /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\/\/.*/g

/** The lookalikes of a YAML text, broken or not, outside of comments and prose. */
export function findLookalikes(text: string): Lookalike[] {
  if (text.search(ANY) < 0) return []
  const found: Lookalike[] = []
  for (const [token, keys] of withKeys(text)) {
    if (token.type === 'comment' || token.type === 'byte-order-mark') continue
    if (keys.some((key) => PROSE.test(key))) continue
    const source = withoutProse(token, keys.at(-1) ?? '')
    for (const { 0: written, index } of source.matchAll(ANY)) {
      if (!isApostrophe(source, index)) found.push(lookalike(written, token.offset + index))
    }
  }
  return found
}

/** One error for each line that has lookalikes. */
export function lookalikeErrors(text: string, found: readonly Lookalike[]): TextError[] {
  return found
    .filter(
      ({ offset }, at) => at === 0 || text.slice(found[at - 1]?.offset, offset).includes('\n'),
    )
    .slice(0, MAX_LISTED_ERRORS)
}

/** The text as it was meant. Every line keeps its number. */
export function replaceLookalikes(text: string, found: readonly Lookalike[]): string {
  let meant = ''
  let from = 0
  for (const each of found) {
    meant += text.slice(from, each.offset) + each.meant
    from = each.offset + each.written.length
  }
  return meant + text.slice(from)
}

/** Names the first character of a name that cannot be seen, or is not what it looks like. */
export function lookalikeInName(name: string): string | undefined {
  const [written] = name.match(ANY) ?? []
  return written === undefined || FENCE.test(written) ? undefined : getName(written)
}

function lookalike(written: string, offset: number): Lookalike {
  if (FENCE.test(written)) {
    return {
      written,
      offset,
      meant: '',
      message: 'a Markdown code fence is not YAML: remove this line',
    }
  }
  const [, , meant = ''] = getKind(written) ?? []
  const fix = meant === '' ? 'delete it' : `type ${meant === ' ' ? 'a plain space' : meant} instead`
  return { written, offset, meant, message: `${getName(written)} stands here: ${fix}` }
}

function getKind(character: string) {
  return KINDS.find(([pattern]) => pattern.test(character))
}

function getName(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  return `${getKind(character)?.[1]} (U+${code})`
}

function isApostrophe(source: string, at: number): boolean {
  return /^\p{L}\u2019\p{L}$/u.test(source.slice(Math.max(at - 1, 0), at + 2))
}

/** Blanks the comments of an expression, and what its strings may well hold. */
function withoutProse({ source, type }: LexedToken, key: string): string {
  if (!/expression$/i.test(key)) return source
  // YAML's own quotes and their escapes give way, so that only those of CEL are left.
  const cel = type?.endsWith('quoted-scalar')
    ? ` ${source.slice(1).replaceAll(source.startsWith('"') ? '\\"' : "''", ` ${source[0]}`)}`
    : source
  return cel.replaceAll(CEL_TEXT, (part) =>
    key === 'messageExpression' || part.startsWith('//')
      ? ' '.repeat(part.length)
      : part.replaceAll(/[\u2018-\u201f]/g, ' '),
  )
}

/** Each token with the keys above it, found by their columns, since a broken text has no tree. */
function* withKeys(text: string): Generator<[LexedToken, string[]]> {
  const keys: { name: string; column: number }[] = []
  let lineStart = 0
  let isInBlock = false
  for (const token of lexTokens(text)) {
    const { type, source, offset, after } = token
    const column = offset - lineStart
    if (type === 'block-scalar-header') isInBlock = true
    else if (type?.endsWith('scalar')) {
      while (!isInBlock && (keys.at(-1)?.column ?? -1) >= column) keys.pop()
      const isKey = !isInBlock && after === ':'
      // Between braces all keys are on one line, and only the last one is used.
      if (isKey && token.follows === 'comma') keys.pop()
      const names = keys.map(({ name }) => name)
      yield [token, isKey ? [...names.filter((name) => name === 'annotations'), ''] : names]
      if (isKey && keys.length < MAX_JSON_DEPTH)
        keys.push({ name: source.replaceAll(/["']/g, ''), column })
      isInBlock = false
    } else yield [token, []]
    if (source.includes('\n')) lineStart = offset + source.lastIndexOf('\n') + 1
  }
}

interface LexedToken {
  type: string | null
  source: string
  offset: number
  /** The character after it. */
  after: string
  /** The type of the token before it. */
  follows: string | null
}

/** Tokens of the lexer that stand for no text. */
const MARKERS = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]

/** The reader stops at the first mistake, whereas the lexer of the `yaml` package goes on. */
function* lexTokens(text: string): Generator<LexedToken> {
  let offset = 0
  let previous = ''
  let follows: string | null = null
  for (const source of new Lexer().lex(text)) {
    const type = previous === CST.SCALAR ? 'scalar' : CST.tokenType(source)
    previous = source
    if (MARKERS.includes(source)) continue
    yield { type, source, offset, after: text[offset + source.length] ?? '\n', follows }
    offset += source.length
    if (type !== 'space' && type !== 'newline') follows = type
  }
}
