import type { createColors } from 'picocolors'

/** Where a command reads from and writes to. Only `main.ts` fills it from the process. */
export interface Io {
  out: (text: string) => void
  err: (text: string) => void
  /** Standard input, read lazily. */
  input: AsyncIterable<Uint8Array>
  /** Backpressure: resolves once `out` can take more output. */
  drained: () => Promise<void>
  env: Readonly<Record<string, string | undefined>>
  /** Colours for text on `out`; all of them the identity under NO_COLOR or when `out` is no terminal. */
  colors: ReturnType<typeof createColors>
  /** Columns of the terminal. */
  columns: number
  /** Ends commands that run until they are stopped. */
  signal: AbortSignal
}

/** 0: success. 1: a negative verdict. 2: bad input or usage. */
export type ExitCode = 0 | 1 | 2

/** Formats of `--output`. */
export type Format = 'text' | 'json' | 'yaml'
export const FORMATS: readonly Format[] = ['text', 'json', 'yaml']

/** The context passed to every command factory. */
export interface Cli {
  io: Io
  /** Wraps `work` as a commander action that records its exit code and prints what it throws. */
  action: <A extends unknown[]>(
    name: string,
    work: (...args: A) => Promise<ExitCode>,
  ) => (...args: A) => Promise<void>
}
