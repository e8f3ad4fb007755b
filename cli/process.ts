import { once } from 'node:events'
import { fstatSync, statSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { isatty } from 'node:tty'
import picocolors from 'picocolors'
import { hasProxy } from '#functions/adapters/http/has-proxy.ts'
import type { Io } from './common/io.ts'
import { escapeForTerminal } from './common/output/terminal.ts'
import { isInputSent } from './common/sent-input.ts'
import { run } from './program.ts'

const SIGNALS = ['SIGINT', 'SIGTERM'] as const

/** Runs this process's command line, and hands its streams and signals to the command. */
export async function runProcess(): Promise<void> {
  replaceGlobalFetch()
  allowClosedPipes()
  const stop = new AbortController()
  const abort = () => stop.abort()
  for (const signal of SIGNALS) process.once(signal, abort)
  process.exitCode = await run(process.argv.slice(2), {
    out: printOn(process.stdout),
    err: printOn(process.stderr),
    input: standardInput(stop.signal),
    drained,
    env: process.env,
    colors: picocolors.createColors(picocolors.isColorSupported),
    columns: process.stdout.columns ?? 100,
    nodeVersion: process.versions.node,
    signal: stop.signal,
    isInputRedirected: () => !fstatSync(0).isCharacterDevice(),
    isInputTerminal: isatty(0),
    isOutputPiped: () => fstatSync(1).isFIFO(),
    isOutputTo,
    isInputSent: () => isInputSent(process.ppid, Boolean(process.env.CI || process.env.TF_BUILD)),
    status: process.stderr.isTTY && process.env.TERM !== 'dumb' ? showStatus : undefined,
    ask: process.stderr.isTTY && isatty(0) ? askUntil(stop.signal) : undefined,
    presetExitCode: (code) => {
      process.exitCode = code
    },
    killable: (work) => runKillable(work, abort),
  })
  // This ends any pending read of standard input, which would keep the process alive.
  abort()
}

/** Commands and their libraries call the global `fetch`, which knows neither proxies nor private CAs. */
function replaceGlobalFetch(): void {
  const builtInFetch = globalThis.fetch
  const networkEnv = { ...process.env }
  let ownFetch: Promise<typeof fetch> | undefined
  globalThis.fetch = async (input, init) => {
    if (!hasProxy(networkEnv) && !(init && 'extraCa' in init)) return builtInFetch(input, init)
    ownFetch ??= import('./http/global-fetch.ts').then((own) => own.createGlobalFetch(networkEnv))
    return (await ownFetch)(input, init)
  }
}

/** A reader that closes the pipe early, as `| head` does, is not an error. */
function allowClosedPipes(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error
    process.exit()
  })

  process.stderr.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error
  })
}

/**
 * Removes the signal listeners during `work`, so that a signal ends even a busy process at once.
 */
async function runKillable<T>(work: () => Promise<T>, abort: () => void): Promise<T> {
  // The first process of a container gets only the signals that it listens to.
  if (process.pid === 1) return work()
  // Delivers a signal that has already arrived.
  await setImmediate()
  for (const signal of SIGNALS) process.off(signal, abort)
  try {
    return await work()
  } finally {
    for (const signal of SIGNALS) process.once(signal, abort)
  }
}

/** Standard input, opened lazily. It ends on SIGINT or SIGTERM. */
async function* standardInput(signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const { stdin } = process
  signal.addEventListener('abort', () => stdin.destroy())
  try {
    yield* stdin
  } catch (thrown) {
    if (!signal.aborted) throw thrown
  }
}

/** A writer for the stream that escapes control characters if it is a terminal. */
function printOn(stream: NodeJS.WriteStream): (text: string) => void {
  return (text) => void stream.write(stream.isTTY ? escapeForTerminal(text) : text)
}

async function drained(): Promise<void> {
  if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain')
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
