import type { Job } from '../job.ts'
import { ToolFailed } from '../tools.ts'

export interface ToolOutput {
  /** The lines that are shown if the tool has nothing to ask. */
  summary: RegExp
  /** Matches the error with which the tool ends, before it changes anything, if it cannot ask. */
  question: RegExp
}

/**
 * Runs a tool quietly, and returns its output. If it has to ask the user, as for an approval or a code,
 * and somebody can answer, it runs again with the terminal.
 */
export async function runWithTerminalFallback(
  { io, tools }: Job,
  [name, ...args]: readonly [string, ...string[]],
  { summary, question }: ToolOutput,
  options: { env?: Record<string, string>; cleansUp?: boolean } = {},
): Promise<string> {
  try {
    const expected = io.isInputTerminal ? { expected: question } : {}
    return await tools.runQuietly(name, args, { ...options, summary, ...expected })
  } catch (thrown) {
    const asks = thrown instanceof ToolFailed && question.test(thrown.stderr)
    if (!asks || !io.isInputTerminal) throw thrown
    await tools.run(name, args, options)
    return ''
  }
}
