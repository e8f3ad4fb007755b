// The one place that listens to signals, sets the exit code and ends the process.
import { setImmediate } from 'node:timers/promises'
import type { ExitCode, Io } from './common/io.ts'
import { fileReason } from './files/file-reason.ts'
import { StandardStream } from './standard-stream.ts'

const SIGNALS = ['SIGINT', 'SIGTERM'] as const

/**
 * How long the process outlives its command, milliseconds. A call that was cut off, or a credential
 * process that still waits, would otherwise keep it alive.
 */
const LINGER_MS = 1000

/** The members of `Io` that bear on how the process ends. */
export type Lifetime = Pick<
  Io,
  'out' | 'err' | 'drained' | 'signal' | 'killable' | 'runUntilStopped'
>

/**
 * Runs a command, and ends the process with its exit code. That becomes 2 if a signal came or output
 * was lost. A reader that closes the pipe, as `| head` does, wants no more, so that is no loss.
 */
export async function runAndExit(
  speaker: string,
  command: (lifetime: Lifetime) => Promise<ExitCode>,
): Promise<void> {
  // By itself, Node ends with 1 after an uncaught error, and with 0 when nothing is left to wait for.
  let exitCode: ExitCode = 2
  process.on('exit', () => {
    process.exitCode = exitCode
  })
  const stop = new AbortController()
  listenToSignals(() => stop.abort())
  let isEndless = false
  let hasOutputStoppedIt = false
  const stopIfUnread = () => {
    if (!isEndless || !out.failure || stop.signal.aborted) return
    hasOutputStoppedIt = true
    stop.abort()
  }
  const out = new StandardStream(process.stdout, stopIfUnread)
  const err = new StandardStream(process.stderr)

  const returned = await command({
    out: out.write,
    err: err.write,
    drained: out.drained,
    signal: stop.signal,
    killable: runKillable,
    runUntilStopped() {
      isEndless = true
      stopIfUnread()
    },
  })

  // A slow reader is waited for, unless a signal comes.
  const linger = () => setTimeout(() => process.exit(), LINGER_MS).unref()
  if (stop.signal.aborted) linger()
  else stop.signal.addEventListener('abort', linger)
  await deliverSignals()
  await Promise.all([out.drained(), err.drained()])

  const isOutputLost = hasOutputStoppedIt || hasLostText(out)
  // A command that was interrupted may have taken a call that was cut off for an answer.
  const isInterrupted = stop.signal.aborted && !isEndless && returned !== 2
  if (isOutputLost) err.write(`${speaker}: cannot write to standard output: ${explain(out)}\n`)
  if (isInterrupted) err.write(`${speaker}: interrupted\n`)
  if (!isOutputLost && !isInterrupted && !hasLostText(err)) exitCode = returned
  // This also ends any pending read of standard input.
  stop.abort()
}

function hasLostText({ failure }: StandardStream): boolean {
  return failure !== undefined && failure.code !== 'EPIPE'
}

function explain(stream: StandardStream): string {
  return hasLostText(stream) ? fileReason(stream.failure) : 'its reader has closed the pipe'
}

/**
 * The first signal of a kind asks the command to stop, and the second kills the process. Libraries
 * that clean up through `signal-exit` kill it as soon as they see no listener but their own.
 */
function listenToSignals(stop: () => void): void {
  for (const signal of SIGNALS) {
    const listener = () => {
      // With `once`, this listener would be gone when those libraries hear the same signal.
      process.nextTick(() => process.off(signal, listener))
      stop()
    }
    process.on(signal, listener)
  }
  // Node ignores this signal, so that a write beyond `ulimit -f` fails like one to a full disk.
  process.on('SIGXFSZ', () => undefined)
}

/** Removes all listeners during `work`, since even a library's waits until the process is idle. */
async function runKillable<T>(work: () => Promise<T>): Promise<T> {
  // The first process of a container gets only the signals that it listens to.
  if (process.pid === 1) return work()
  await deliverSignals()
  const removed = SIGNALS.flatMap((signal) =>
    process.listeners(signal).map((listener) => ({ signal, listener })),
  )
  for (const { signal, listener } of removed) process.off(signal, listener)
  try {
    return await work()
  } finally {
    for (const { signal, listener } of removed) process.on(signal, listener)
  }
}

/** Resolves once the listeners have heard a signal that has already arrived. */
export async function deliverSignals(): Promise<void> {
  // Node polls for signals between two rounds of immediates, and not always before the first.
  await setImmediate()
  await setImmediate()
}
