import { escapePlain } from '#cli/common/output/terminal.ts'
import { printable } from '#shared/text.ts'
import { rewriteLine } from '../line.ts'
import type { VerifyRun } from '../run.ts'

/** A message, or a command to paste. */
export type Note = string | { line: string }

/** The image has verified, but a policy for this line would be wrong. */
export class Refusal extends Error {
  readonly advice: readonly Note[]

  constructor(reason: string, ...advice: Note[]) {
    super(reason)
    this.advice = advice
  }
}

/** The user's command without these flags, and with these words at its end. */
export function changeLine(run: VerifyRun, flags: readonly string[], ...add: string[]): Note {
  return { line: rewriteLine(run, { remove: (flag) => flags.includes(flag), add }) }
}

export function printNotes(notes: readonly Note[], { io, warn }: VerifyRun): void {
  for (const note of notes) {
    if (typeof note === 'string') warn(note)
    else io.err(escapePlain(`  ${printable(note.line, Number.POSITIVE_INFINITY)}\n`))
  }
}
