import { printable } from '#shared/text.ts'
import type { ReviewOutcome } from './counts.ts'

export const LABELS: Readonly<Record<ReviewOutcome, string>> = {
  denied: 'Denied',
  undecided: 'Denied by an error',
  warned: 'Admitted with findings',
  admitted: 'Admitted',
}

/** The longest name or message on the page, in characters. */
const TEXT_CHARS = 300

/** Text of the log on one line, without characters that reorder or hide what follows. */
export function shorten(text: string): string {
  return printable(text, TEXT_CHARS)
}

/** `2026-11-30 10:00`, in UTC. */
export function formatTime(time: number, to: 'day' | 'minute' | 'second' = 'minute'): string {
  // The bar of the earliest possible date starts before that date, so the time is clamped.
  const [day, clock = ''] = new Date(Math.max(time, -8.64e15)).toISOString().split('T')
  return `${day} ${clock.slice(0, { day: 0, minute: 5, second: 8 }[to])}`.trim()
}

export function formatPercent(part: number, whole: number): string {
  return `${whole === 0 ? 0 : Number(((100 * part) / whole).toFixed(2))}%`
}
