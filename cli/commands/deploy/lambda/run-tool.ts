import type { Job } from '../job.ts'
import { ToolFailed } from '../tools.ts'

export interface ToolOutput {
  /** Matches the lines of output that are shown when the tool runs quietly. */
  summary: RegExp
  /**
   * Matches the error with which the tool exits, before any change, if it needs to prompt the user
   * and has no terminal.
   */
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
