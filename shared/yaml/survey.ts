import { CST, Lexer } from 'yaml'
import { hasJsonOnlyEscape } from './escapes.ts'

/** A comma or bracket weighs this many tokens, as the parser may allocate a node for it. */
const PUNCTUATION_TOKENS = 4

/** Tokens per document for the YAML library (about 50,000 lines), at 400 bytes each. */
const MAX_DOCUMENT_TOKENS = 300_000

export interface TextError {
  message: string
  offset: number
  kind?: 'template' | undefined
}

export const UNRENDERED_TEMPLATE = {
  kind: 'template',
  message:
    'this is a template, not YAML: render it first, for a chart by piping in the output of `helm template`',
} as const
export const TAB_INDENTATION = 'tabs are not allowed as indentation: use spaces'
const UNCLOSED = 'this quote is not closed, or the lines after it are not indented enough'

export interface LexedToken {
  type: string | null
  source: string
  offset: number
  /** The characters on both sides of it. */
  before: string
  after: string
  isInFlow: boolean
  /** The type of the token before it. */
  follows: string | null
}

/** Tokens that Go rejects or reads differently, and the library accepts or explains badly. */
const REFUSALS: Readonly<Record<string, [(token: LexedToken) => boolean, string]>> = {
  'directive-line': [() => true, 'kubectl cannot read % directives: remove this line'],
  'byte-order-mark': [() => true, 'a byte order mark is only allowed at the start of a file'],
  anchor: [
    ({ source }) => !/^&[\w-]+$/.test(source),
    'an anchor may only have letters, digits, - and _',
  ],
  space: [
    ({ source, before, isInFlow }) => !isInFlow && before === '\n' && source.startsWith('\t'),
    TAB_INDENTATION,
  ],
  'map-value-ind': [
    ({ follows, after }) => follows === 'scalar' && /\S/.test(after),
    'a space must follow this colon',
  ],
  scalar: [
    ({ source, isInFlow }) => isInFlow && /^:|\?/.test(source),
    'between brackets, a value with a question mark or a leading colon must be quoted',
  ],
  'double-quoted-scalar': [
    ({ source }) => hasJsonOnlyEscape(source),
    'kubectl cannot read escaped slashes or surrogates in YAML: write the character itself',
  ],
}

/** Tokens of the lexer that stand for no text. */
const MARKERS = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]

/** Finds a document's comments, or a reason not to parse it. Lexing takes little memory. */
export function survey(text: string): number[] | TextError {
  const comments: number[] = []
  let count = 0
  let hasEnded = false
  for (const token of lexTokens(text)) {
    const { type, source, offset } = token
    count += /^[,[\]{}]$/.test(source) ? PUNCTUATION_TOKENS : 1
    if (count > MAX_DOCUMENT_TOKENS) {
      const message =
        'the document is too large: at this size it must have no anchors, tags or syntax errors, and no repeated keys'
      return { message, offset: 0 }
    }
    if (type === 'comment') comments.push(offset)
    else if (type === 'doc-end') hasEnded = true
    else if (hasEnded && /[^ \t\n]/.test(source)) {
      return { message: 'kubectl ignores what follows "...": put --- before it', offset }
    }
    if (type === 'flow-map-start' && token.after === '{') return { ...UNRENDERED_TEMPLATE, offset }
    if (isUnclosed(token)) return { message: UNCLOSED, offset }
    const refusal = REFUSALS[type ?? '']
    if (refusal?.[0](token)) return { message: refusal[1], offset }
  }
  return comments
}

/** The library takes an escaped quote at the end of a line for the closing one. Go reads on. */
function isUnclosed({ type, source }: LexedToken): boolean {
  if (!type?.endsWith('quoted-scalar')) return false
  const quote = source.charAt(0)
  const escapes = quote === '"' ? /\\./gs : /''/g
  return !source.slice(1).replaceAll(escapes, '').endsWith(quote)
}

export function* lexTokens(text: string): Generator<LexedToken> {
  let offset = 0
  let depth = 0
  let previous = ''
  let follows: string | null = null
  for (const source of new Lexer().lex(text)) {
    const type = previous === CST.SCALAR ? 'scalar' : CST.tokenType(source)
    previous = source
    if (type === 'flow-map-start' || type === 'flow-seq-start') depth++
    else if (type === 'flow-map-end' || type === 'flow-seq-end') depth--
    else if (type === 'flow-error-end') depth = 0
    if (MARKERS.includes(source)) continue
    const [before, after] = [text[offset - 1] ?? '\n', text[offset + source.length] ?? '\n']
    yield { type, source, offset, before, after, isInFlow: depth > 0, follows }
    offset += source.length
    if (type !== 'space' && type !== 'newline') follows = type
  }
}
