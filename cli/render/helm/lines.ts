/** The end of an action of a Go template, or a string or comment, which may hold `}}`. */
const ACTION_PART = /\}\}|"(?:[^"\\\n]|\\.)*"|`[^`]*`|'(?:[^'\\\n]|\\.)*'|\/\*/g

/** Blocks within each other. Real templates have ten, and the work grows with the square. */
const MAX_NESTING = 64

/** These print nothing. */
const SILENT = /^(\/\*|\$\w*\s*:?=|fail\b)/

/** A piece of a template that prints something. */
interface Piece {
  /** The branches of `if`, `with` and `range` around it, as a path. */
  branch: string
  /** The literal text, after `{{-` and `-}}` took their white space. Empty for an action. */
  text: string
  offset: number
}

/**
 * Maps lines of a template's output to lines of the template, both counted from 1. A line is mapped
 * only if that is certain: the template cannot print an object without printing the line's start,
 * and no other line of the output starts alike.
 */
export function mapTemplateLines(template: string, output: readonly string[]): Map<number, number> {
  const pieces = splitTemplate(template)
  // An object needs more than comments and separators.
  const printing = pieces.filter(
    ({ text }) => text === '' || /^(?!---\s)[ \t]*[^\s#]/m.test(`${text}\n`),
  )
  const shared = printing
    .map(({ branch }) => branch)
    .reduce(getSharedBranch, printing[0]?.branch ?? '')
  const sorted = output.map((text, index) => ({ text: `${text}\n`, line: index + 1 }))
  sorted.sort((a, b) => (a.text < b.text ? -1 : 1))
  const mapped = new Map<number, number>()
  let [line, counted] = [1, 0]
  for (const { text, offset } of pieces.filter(({ branch }) => shared.startsWith(branch))) {
    for (const { 0: start, index } of text.matchAll(/(?<=^|\n)[^\n]+\n?/g)) {
      if ((index === 0 && offset > 0) || !/\S/.test(start)) continue
      line += template.slice(counted, offset + index).split('\n').length - 1
      counted = offset + index
      const at = findFirst(sorted, start)
      const [match, next] = [sorted[at], sorted[at + 1]]
      if (match?.text.startsWith(start) && !next?.text.startsWith(start))
        mapped.set(match.line, line)
    }
  }
  return mapped
}

/** The index of the first line that does not sort before `start`. */
function findFirst(sorted: readonly { text: string }[], start: string): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((sorted[middle]?.text ?? '') < start) low = middle + 1
    else high = middle
  }
  return low
}

function getSharedBranch(a: string, b: string): string {
  let shared = a
  while (!b.startsWith(shared)) shared = shared.replace(/[^/]*\/$/, '')
  return shared
}

/** Leaves out named templates. Returns nothing for a template whose flow is not plain. */
function splitTemplate(template: string): Piece[] {
  const pieces: Piece[] = []
  const open: string[] = []
  const add = (text: string, offset: number) => {
    if (!open.includes('define/')) pieces.push({ branch: open.join(''), text, offset })
  }
  let [offset, trimsStart] = [0, false]
  while (offset < template.length) {
    const found = template.indexOf('{{', offset)
    const start = found < 0 ? template.length : found
    const end = found < 0 ? start : findActionEnd(template, start)
    const action = template.slice(start + 2, end - 2)
    const literal = template.slice(offset, start)
    const rest: string = trimsStart ? literal.trimStart() : literal
    const text = /^-\s/.test(action) ? rest.trimEnd() : rest
    if (text !== '') add(text, start - rest.length)
    const command = action.replace(/^(-\s)?\s*/, '')
    const word = /^\w*/.exec(command)?.[0] ?? ''
    if (end < 0 || ['break', 'continue', 'block'].includes(word)) return []
    if (word === 'end' || word === 'else') open.pop()
    if (['if', 'with', 'range', 'else'].includes(word)) open.push(`${start}/`)
    else if (word === 'define') open.push('define/')
    else if (found >= 0 && word !== 'end' && !SILENT.test(command)) add('', start)
    if (open.length > MAX_NESTING) return []
    trimsStart = /\s-$/.test(action)
    offset = end
  }
  return pieces
}

/** The offset after the `}}`, or -1. */
function findActionEnd(template: string, start: number): number {
  ACTION_PART.lastIndex = start + 2
  for (let part = ACTION_PART.exec(template); part; part = ACTION_PART.exec(template)) {
    if (part[0] === '}}') return ACTION_PART.lastIndex
    if (part[0] !== '/*') continue
    const close = template.indexOf('*/', ACTION_PART.lastIndex)
    if (close < 0) break
    ACTION_PART.lastIndex = close + 2
  }
  return -1
}
