import type { Printer } from '../../../reports/terminal/printer.ts'
import type { SourceExcerpt } from '../common/excerpt.ts'
import { LABELS, type Label, MARGIN } from './margin.ts'

const WIDE =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\uff01-\uff60\u{20000}-\u{3ffff}\p{Emoji_Presentation}]/gu

/** An excerpt with line numbers, and carets under its region. */
export function renderSnippet(printer: Printer, excerpt: SourceExcerpt, label: Label): string {
  const { parents, line, before, marked, after } = excerpt
  const gutter = (label: number | '') => `${String(label).padStart(MARGIN)} | `
  let text = ''
  for (const parent of parents)
    text += `${printer.paint('dim', gutter(parent.line) + parent.text)}\n`
  text += `${printer.paint('dim', gutter(line))}${before}${marked}${after}\n`
  const carets = printer.paint(LABELS[label], '^'.repeat(measureWidth(marked)))
  return `${text}${printer.paint('dim', gutter(''))}${' '.repeat(before.length)}${carets}`
}

/** The width in a terminal. */
function measureWidth(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length
  return [...text.replaceAll(/[\p{Mn}\p{Cf}]/gu, '').replaceAll(WIDE, '  ')].length || 1
}
