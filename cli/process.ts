import { fstatSync, statSync } from 'node:fs'
import { isatty } from 'node:tty'
import picocolors from 'picocolors'
import { refuseInterrupted } from './common/errors.ts'
import type { Io } from './common/io.ts'
import { isInputSent } from './common/sent-input.ts'
import { deliverSignals, type Lifetime, runAndExit } from './exit.ts'
import { findCommandName, run } from './program.ts'

/** Runs this process's command line, and hands its streams and signals to the command. */
export function runProcess(): Promise<void> {
  replaceGlobalFetch()
  const argv = process.argv.slice(2)
  const speaker = `countersign ${findCommandName(argv) ?? ''}`.trimEnd()
  return runAndExit(speaker, (lifetime) => run(argv, createIo(lifetime)))
}

function createIo(lifetime: Lifetime): Io {
  return {
    ...lifetime,
    input: standardInput(lifetime.signal),
    env: process.env,
    colors: picocolors.createColors(picocolors.isColorSupported),
    columns: process.stdout.columns ?? 100,
    nodeVersion: process.versions.node,
    isInputRedirected: () => !fstatSync(0).isCharacterDevice(),
    isInputTerminal: isatty(0),
    isOutputRedirected: !isatty(1),
    isOutputPiped: () => fstatSync(1).isFIFO(),
    isOutputTo,
    isInputSent: () => isInputSent(process.ppid, Boolean(process.env.CI || process.env.TF_BUILD)),
    status: process.stderr.isTTY && process.env.TERM !== 'dumb' ? showStatus : undefined,
    ask: process.stderr.isTTY && isatty(0) ? askUntil(lifetime.signal) : undefined,
  }
}

/** Puts what calls the global `fetch`, as libraries do, on the functions' HTTP client too. */
function replaceGlobalFetch(): void {
  const networkEnv = { ...process.env }
  let ownFetch: Promise<typeof fetch> | undefined
  globalThis.fetch = async (input, init) => {
    ownFetch ??= import('./http/global-fetch.ts').then((own) => own.createGlobalFetch(networkEnv))
    return (await ownFetch)(input, init)
  }
}

/** Standard input, opened lazily. It throws after a signal, so that a part is not taken for all. */
async function* standardInput(signal: AbortSignal): AsyncGenerator<Uint8Array> {
  refuseInterrupted(signal)
  const { stdin } = process
  signal.addEventListener('abort', () => stdin.destroy())
  try {
    yield* stdin
  } catch (thrown) {
    if (!signal.aborted) throw thrown
  }
  // Ctrl-C also ends the program that writes, and the end of its output can be seen first.
  await deliverSignals()
  refuseInterrupted(signal)
}

function showStatus(line: string): void {
  // A line that wraps cannot be replaced.
  process.stderr.write(`\r\u001b[K${line.slice(0, (process.stderr.columns || 80) - 1)}`)
}

function askUntil(signal: AbortSignal): NonNullable<Io['ask']> {
  return async (...question) => {
    const { prompt } = await import('./common/output/prompt.ts')
    return prompt({ input: process.stdin, output: process.stderr, signal }, ...question)
  }
}

function isOutputTo(file: string): boolean {
  const [output, named] = [fstatSync(1, { bigint: true }), statSync(file, { bigint: true })]
  return output.isFile() && output.dev === named.dev && output.ino === named.ino
}
