import { fstatSync, writeFileSync } from 'node:fs'
import { escapeForTerminal } from './common/output/terminal.ts'

/** Standard output or error. After a failed write it drops all text, so that the work goes on. */
export class StandardStream {
  readonly #stream: NodeJS.WriteStream & { fd: number }
  readonly #isFile: boolean
  readonly #onFailure: () => void
  #failure: NodeJS.ErrnoException | undefined
  #written = Promise.resolve()

  constructor(stream: NodeJS.WriteStream & { fd: number }, onFailure = () => {}) {
    this.#stream = stream
    this.#isFile = fstatSync(stream.fd).isFile()
    this.#onFailure = onFailure
    stream.on('error', (error) => this.#fail(error))
  }

  /** The error of the first write that failed. */
  get failure(): NodeJS.ErrnoException | undefined {
    return this.#failure
  }

  /** Escapes control characters if the stream is a terminal. */
  readonly write = (text: string): void => {
    // A full device refuses even an empty write.
    if (text === '' || this.#failure) return
    if (this.#isFile) this.#writeToFile(text)
    else this.#writeToStream(this.#stream.isTTY ? escapeForTerminal(text) : text)
  }

  /** Resolves once all text so far is written or dropped. */
  readonly drained = (): Promise<void> => this.#written

  /** Node's own stream reports no error if the disk has room for a part of the text. */
  #writeToFile(text: string): void {
    try {
      writeFileSync(this.#stream.fd, text)
    } catch (thrown) {
      this.#fail(thrown as Error)
    }
  }

  #writeToStream(text: string): void {
    this.#written = new Promise((resolve) => {
      this.#stream.write(text, (error) => {
        if (error) this.#fail(error)
        resolve()
      })
    })
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#onFailure()
  }
}
