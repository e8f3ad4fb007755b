import type { createColors } from 'picocolors'

/** Where a command reads from and writes to. Only `process.ts` fills it from the process. */
export interface Io {
  out: (text: string) => void
  err: (text: string) => void
  /** Standard input, read lazily. It throws `CommandError` after `signal`. */
  input: AsyncIterable<Uint8Array>
  /** Backpressure: resolves once `out` can take more output. */
  drained: () => Promise<void>
  env: Readonly<Record<string, string | undefined>>
  /** Colours for text on `out`; all of them the identity under NO_COLOR or when `out` is no terminal. */
  colors: ReturnType<typeof createColors>
  columns: number
  /** The version of Node that runs the command, such as `24.1.0`. */
  nodeVersion?: string | undefined
  /** Asks the command to stop, as on SIGINT or SIGTERM. */
  signal: AbortSignal
  /** True if standard input is a pipe or a file, and not a terminal or /dev/null. */
  isInputRedirected: () => boolean
  /** True if reading standard input would wait for keyboard input. */
  isInputTerminal?: boolean | undefined
  /** True if standard output is anything but a terminal. */
  isOutputRedirected?: boolean | undefined
  /** True if standard output is a pipe, such as the shell makes for `| jq`. */
  isOutputPiped?: (() => boolean) | undefined
  /** True if the shell has redirected standard output to this file. */
  isOutputTo?: ((file: string) => boolean) | undefined
  /** True if standard input appears to hold data for this command. It reads nothing. */
  isInputSent?: (() => boolean) | undefined
  /** Replaces the last line on `err`; an empty text clears it. Absent unless that is a terminal. */
  status?: ((line: string) => void) | undefined
  /** Asks on `err` for a line of standard input. Absent unless both are a terminal. */
  ask?: ((question: string, answer: 'shown' | 'secret') => Promise<string>) | undefined
  /**
   * Says that the work has no end of its own, as a server's. A signal then leaves the command's exit
   * code as it is, and `signal` also fires when `out` can no longer be written.
   */
  runUntilStopped: () => void
  /** For work that needs no cleaning up: a signal ends the process at once, however busy it is. */
  killable: <T>(work: () => Promise<T>) => Promise<T>
}

/** 0: success. 1: a negative verdict. 2: bad input or usage. */
export type ExitCode = 0 | 1 | 2

export type Format = 'text' | 'json' | 'yaml'
export const FORMATS: readonly Format[] = ['text', 'json', 'yaml']

export interface Cli {
  io: Io
  /** Wraps `work` as a commander action that records its exit code and prints what it throws. */
  action: <A extends unknown[]>(
    name: string,
    work: (...args: A) => Promise<ExitCode>,
  ) => (...args: A) => Promise<void>
}
