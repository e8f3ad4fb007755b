import { MAX_FOLDED_ITEMS } from '../../../../limits/scan.ts'
import { printable } from '../../../../text.ts'
import type { InputPlace } from '../../../apiserver/source.ts'
import { wrapAtSpaces } from '../../../reports/terminal/layout.ts'
import type { Printer } from '../../../reports/terminal/printer.ts'
import { formatPlace } from '../common/format.ts'

/** The labels that can appear in the margin, with their styles. */
export const LABELS = {
  fail: 'red',
  error: 'red',
  pass: 'green',
  warn: 'yellow',
  note: 'blue',
  assumed: 'blue',
  unknown: 'magenta',
  waived: 'dim',
  skip: 'dim',
} as const

export type Label = keyof typeof LABELS

/** Labels and line numbers go in a margin as wide as `unknown`. */
export const MARGIN = 7
export const INDENT = ' '.repeat(MARGIN + 1)

export function paintPlace(printer: Printer, place: InputPlace): string {
  return printer.paint('cyan', printable(formatPlace(place)))
}

export function paintLabel(printer: Printer, label: Label): string {
  return printer.paint('bold', printer.paint(LABELS[label], label.padStart(MARGIN)))
}

/** Formats a message with a label in the margin. */
export function formatEntry(printer: Printer, label: Label, message: string): string {
  return `${paintLabel(printer, label)} ${wrapMessage(printer, message)}`
}

export function wrapMessage({ columns }: Printer, message: string): string {
  return wrapAtSpaces(printable(message), columns - INDENT.length).join(`\n${INDENT}`)
}

/** Formats the first few items, and counts the rest. */
export function formatList<Item>(
  printer: Printer,
  items: readonly Item[],
  format: (item: Item) => string,
  max = MAX_FOLDED_ITEMS,
): string[] {
  const [shown, rest] = printer.fold(items, max)
  return [...shown.map(format), ...(rest ? [INDENT + rest] : [])]
}
