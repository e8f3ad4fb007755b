import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { badInput } from '#cli/common/errors.ts'

/** Reads one line from a terminal. Throws `CommandError` on Ctrl-C, Ctrl-D or the signal. */
export function prompt(
  terminal: { input: NodeJS.ReadableStream; output: NodeJS.WritableStream; signal: AbortSignal },
  question: string,
  answer: 'shown' | 'secret',
): Promise<string> {
  const { input, output, signal } = terminal
  const isSecret = answer === 'secret'
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() })
  // Readline turns off the terminal's echo, so it must start before the question is printed.
  const lines = createInterface({
    input,
    output: isSecret ? nowhere : output,
    terminal: true,
    signal,
  })
  if (isSecret) output.write(question)
  return new Promise((resolve, reject) => {
    lines.once('close', () => {
      if (isSecret) output.write('\n')
      reject(badInput('interrupted'))
    })
    lines.question(question, (line) => {
      resolve(line)
      lines.close()
    })
  })
}
