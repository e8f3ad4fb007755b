import { withoutCommands } from '../../ci-commands.ts'
import { printable } from '../../text.ts'

/** Formats text as a code span, the only place where it cannot create mentions, links or images. */
export function toCodeSpan(raw: string, maxChars: number): string {
  // Spelling out control characters makes the text longer again.
  const text = printable(withoutCommands(printable(raw, Number.POSITIVE_INFINITY)), maxChars)
  return `\`${text.replaceAll('`', "'") || ' '}\``
}

/** Formats lines as a code block, with a fence that none of them can close. */
export function toCodeBlock(lines: string): string {
  const longest = (lines.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length), 2)
  const fence = '`'.repeat(longest + 1)
  return `${fence}text\n${lines.trimEnd()}\n${fence}`
}
