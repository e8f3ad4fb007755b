import { runeCount } from '../code-points.ts'
import type { Issue } from '../types.ts'

/** The most issues listed for one expression, as in cel-go. The rest are only counted. */
export const MAX_REPORTED_ISSUES = 100

/** The longest source line quoted under an issue, in characters, as in cel-go. */
const MAX_QUOTED_LINE = 16_384

/** An issue at a UTF-16 offset of the source, with its one-based line and code-point column. */
export function issueAt(
  phase: Issue['phase'],
  source: string,
  offset: number,
  message: string,
  kind?: Issue['kind'],
): Issue {
  const at = Math.min(Math.max(offset, 0), source.length)
  let line = 1
  let lineStart = 0
  for (let i = source.indexOf('\n'); i >= 0 && i < at; i = source.indexOf('\n', i + 1)) {
    line++
    lineStart = i + 1
  }
  return {
    phase,
    kind,
    message,
    offset: at,
    line,
    column: runeCount(source.slice(lineStart, at)) + 1,
  }
}

/** Issues in source order, without duplicates. */
export function sortIssues(issues: readonly Issue[]): Issue[] {
  const seen = new Set<string>()
  return issues
    .filter(({ offset, message }) => {
      const key = `${offset} ${message}`
      return seen.has(key) ? false : seen.add(key)
    })
    .sort((a, b) => a.offset - b.offset)
}

/**
 * The text cel-go prints for these issues: per issue `ERROR: <input>:line:column: message`, the
 * source line and a caret under the place. Wide characters get wide dots, as in cel-go.
 */
export function formatIssues(source: string, issues: readonly Issue[]): string {
  const lines = source.split('\n')
  const shown = issues.slice(0, MAX_REPORTED_ISSUES)
  const texts = shown.map((issue) => formatIssue(lines[issue.line - 1], issue))
  const rest = issues.length - shown.length
  return rest > 0 ? [...texts, `${rest} more errors were truncated`].join('\n') : texts.join('\n')
}

function formatIssue(sourceLine: string | undefined, issue: Issue): string {
  const head = `ERROR: <input>:${issue.line}:${issue.column}: ${issue.message}`
  if (sourceLine === undefined || sourceLine.length > MAX_QUOTED_LINE) return head
  const quoted = sourceLine.replaceAll('\t', ' ')
  const chars = [...quoted]
  const dots = chars.slice(0, issue.column - 1).map((char) => (isWide(char) ? '．' : '.'))
  const caret = isWide(chars[issue.column - 1] ?? '') ? '＾' : '^'
  return `${head}\n | ${quoted}\n | ${dots.join('')}${caret}`
}

function isWide(char: string): boolean {
  return (char.codePointAt(0) ?? 0) > 0x7f
}
