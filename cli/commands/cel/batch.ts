import type { ExitCode, Io } from '#cli/common/io.ts'
import { type Line, linesOf } from '#cli/common/lines.ts'
import type { Profile } from '#shared/cel/types.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { parseJson } from '#shared/json.ts'
import { CEL_MAX_LINE_BYTES } from '#shared/limits/cel.ts'
import { toCelRequest } from './request.ts'
import type { CelRecord, CelSession } from './session.ts'

/** Output is buffered up to this many characters. */
const BATCH_CHARS = 64 * 1024

/**
 * Evaluates NDJSON requests from standard input and writes one record per line, in order. A
 * malformed line yields a record with phase `input` and does not stop the run, but makes the exit
 * code 2; an expression that merely fails does not.
 */
export async function answerLines(
  io: Io,
  session: CelSession,
  profile: Profile,
): Promise<ExitCode> {
  let bad = 0
  let count = 0
  for await (const lines of linesOf(io.input, CEL_MAX_LINE_BYTES)) {
    let batch = ''
    for (const line of lines) {
      if (io.signal.aborted) return 1
      const record = answer(line, session, profile)
      count++
      if (record.phase === 'input') bad++
      batch += `${JSON.stringify(record)}\n`
      if (batch.length < BATCH_CHARS) continue
      io.out(batch)
      batch = ''
      await io.drained()
    }
    if (batch !== '') io.out(batch)
    await io.drained()
  }
  // An abort also ends the input, possibly with lines left unanswered.
  if (io.signal.aborted) return 1
  if (bad === 0) return 0
  io.err(`countersign cel: ${bad} of ${count} lines could not be used\n`)
  return 2
}

function answer(line: Line, session: CelSession, profile: Profile): CelRecord {
  if ('error' in line) return { phase: 'input', error: line.error }
  try {
    return session.run(toCelRequest(parseJson(line.text), profile)).record
  } catch (thrown) {
    // One line must not end the run of ten thousand, whatever is wrong with it.
    return { phase: 'input', error: toAdmissionError(thrown, 'reading a line').message }
  }
}
