import { type DiffedLine, lineDiff } from './line-diff.ts'

const CONTEXT_LINES = 3

/** A patch for `git apply` or `patch -p1`. Empty if the texts are equal. */
export function unifiedDiff(name: string, before: string, after: string): string {
  if (before === after) return ''
  const lines = lineDiff(linesOf(before), linesOf(after))
  const hunks = hunksOf(lines).map(({ start, end }) => hunkText(lines.slice(start, end)))
  return `--- ${pathText('a', name)}\n+++ ${pathText('b', name)}\n${hunks.join('')}`
}

/** With their ends. For a patch, a carriage return is part of the line. */
function linesOf(text: string): string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? []
}

function hunksOf(lines: readonly DiffedLine[]): { start: number; end: number }[] {
  const hunks: { start: number; end: number }[] = []
  for (const [index, { sign }] of lines.entries()) {
    if (sign === ' ') continue
    const [start, end] = [Math.max(0, index - CONTEXT_LINES), index + 1 + CONTEXT_LINES]
    const last = hunks.at(-1)
    if (last !== undefined && start <= last.end) last.end = end
    else hunks.push({ start, end })
  }
  return hunks
}

function hunkText(lines: readonly DiffedLine[]): string {
  const range = (side: 'old' | 'now', otherSign: string) => {
    const count = lines.filter(({ sign }) => sign !== otherSign).length
    return `${(lines[0]?.[side] ?? 0) + Math.min(count, 1)},${count}`
  }
  const body = lines.map(
    ({ sign, text }) =>
      sign + text + (text.endsWith('\n') ? '' : '\n\\ No newline at end of file\n'),
  )
  return `@@ -${range('old', '+')} +${range('now', '-')} @@\n${body.join('')}`
}

/** Git quotes unusual names, and ends one that has spaces with a tab. */
function pathText(side: string, name: string): string {
  const path = `${side}/${name.replace(/^(\.?\/)+/, '')}`
  const escaped = path.replace(
    /["\\]|[^ -~\u0080-\uffff]/g,
    (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`,
  )
  if (escaped !== path) return `"${escaped}"`
  return path.includes(' ') ? `${path}\t` : path
}
