import type { Io } from '#cli/common/io.ts'
import { createJsonLog } from '#functions/adapters/log.ts'
import { MAX_LOG_BACKLOG_CHARS } from '#shared/limits/server.ts'
import type { LogPort } from '#shared/ports.ts'

/**
 * Writes JSON lines to standard output in one system call per event loop turn, after the responses.
 * If the reader stalls, lines are dropped rather than buffered without limit.
 */
export class ServerLog {
  readonly #io: Pick<Io, 'out' | 'drained'>
  #waiting = ''
  #dropped = 0
  #isBusy = false

  constructor(io: Pick<Io, 'out' | 'drained'>) {
    this.#io = io
  }

  readonly log: LogPort = createJsonLog((line) => this.write(`${line}\n`))

  write(lines: string): void {
    if (this.#waiting.length < MAX_LOG_BACKLOG_CHARS) this.#waiting += lines
    else this.#dropped += lines.split('\n').length - 1
    if (this.#isBusy) return
    this.#isBusy = true
    setImmediate(() => void this.#send())
  }

  /** Writes the buffered lines, even if the reader is behind. */
  flush(): void {
    const dropped = this.#dropped
    const notice =
      dropped > 0 ? `${JSON.stringify({ level: 'warn', event: 'log', dropped })}\n` : ''
    const text = this.#waiting + notice
    this.#waiting = ''
    this.#dropped = 0
    if (text !== '') this.#io.out(text)
  }

  async #send(): Promise<void> {
    while (this.#waiting !== '') {
      this.flush()
      await this.#io.drained()
    }
    this.#isBusy = false
  }
}
