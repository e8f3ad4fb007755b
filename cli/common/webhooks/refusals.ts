import { countErrors } from '#cli/files/read.ts'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'

/** Collects the errors of all setup steps, so that they are reported together. */
export class Refusals {
  readonly #cluster: string
  readonly #thrown: AdmissionError[] = []

  constructor(cluster: string) {
    this.#cluster = cluster
  }

  /** Runs `runWorker`; if it throws an AdmissionError, records that and returns undefined. */
  async from<T>(work: () => T | Promise<T>): Promise<T | undefined> {
    try {
      return await work()
    } catch (thrown) {
      if (!(thrown instanceof AdmissionError)) throw thrown
      this.#thrown.push(thrown)
      return undefined
    }
  }

  add(errors: readonly Diagnostic[]): void {
    if (errors.length > 0) this.#thrown.push(this.#error(errors))
  }

  get isEmpty(): boolean {
    return this.#thrown.length === 0
  }

  /** Rethrows a single error unchanged, or several combined as `CONFIG_INVALID`. */
  throwIfAny(): void {
    const [first, ...others] = this.#thrown
    if (first === undefined) return
    if (others.length === 0) throw first
    throw this.#error(this.#thrown.flatMap((each) => this.#errorsOf(each)))
  }

  #errorsOf({ errors, message }: AdmissionError): readonly Diagnostic[] {
    return errors.length > 0 ? errors : [{ path: `cluster ${this.#cluster}`, message }]
  }

  #error(errors: readonly Diagnostic[]): AdmissionError {
    const message = `webhooks of ${this.#cluster}: ${countErrors(errors)}`
    return new AdmissionError('CONFIG_INVALID', message, { errors })
  }
}
