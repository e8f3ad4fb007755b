import { endOfJson } from './json-text.ts'
import { createCutter, endOfMatch, type Repeats, searchFrom, type TextPart } from './parts.ts'

const SEPARATOR = /---(?<![^\r\n]---)/g
/**
 * A comment after the dashes stays with the next document, as does an invalid separator. Where files
 * are joined, a byte order mark may follow, and then the later file's own dashes.
 */
const VALID_SEPARATOR =
  /---[ \t]*(?:(?:\r\n?|\n)(?:\ufeff(?:---[ \t]*(?:\r\n?|\n|(?=#)))?)?|$|(?=#))/y
const VISIBLE = /[^ \t\r\n]/g
const OBJECT_ON_NEW_LINE = /[\r\n]\{/g

/**
 * The documents of a file, unparsed. Like kubectl, it cuts at every line that starts with `---`,
 * and takes only the start of a file for JSON.
 */
export function* splitDocuments(written: string, repeats?: Repeats): Generator<TextPart> {
  const text = written.startsWith('\ufeff') ? written.slice(1) : written
  const cut = createCutter({ text, line: 1, column: 1, syntax: 'yaml', repeats })
  let end = searchFrom(text, SEPARATOR, 0)
  if (text[searchFrom(text, VISIBLE, 0)] === '{') yield* splitJson(cut(0, end))
  else if (end > 0) yield cut(0, end)
  while (end < text.length) {
    const start = endOfMatch(text, VALID_SEPARATOR, end) ?? end
    end = searchFrom(text, SEPARATOR, end + 1)
    if (end > start) yield cut(start, end)
  }
}

/** One object, which may yet be YAML in braces, or several in a row as `jq` prints them. */
function* splitJson(whole: TextPart): Generator<TextPart> {
  const { text } = whole
  let start = searchFrom(text, VISIBLE, 0)
  const first = endOfJson(text, start)
  if (first === undefined || endOfMatch(text, /\s*(?:\{|null)/y, first) === undefined) {
    yield { ...whole, syntax: 'either' }
    return
  }
  const cut = createCutter({ ...whole, syntax: 'json' })
  // Once counting brackets has failed, doing it again from each line would take quadratic time.
  let isCountable = true
  while (start < text.length) {
    const counted: number | undefined = isCountable ? endOfValue(text, start) : undefined
    if (text[start] === '{') isCountable = counted !== undefined
    const end = counted ?? searchFrom(text, OBJECT_ON_NEW_LINE, start)
    yield cut(start, end)
    start = searchFrom(text, VISIBLE, end)
  }
}

function endOfValue(text: string, start: number): number | undefined {
  return text[start] === '{' ? endOfJson(text, start) : endOfMatch(text, /null/y, start)
}
