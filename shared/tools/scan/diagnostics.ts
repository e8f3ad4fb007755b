import type { InputError, InputPlace } from '../apiserver/source.ts'
import type { ScanNotice } from './report.ts'

/** The most errors, or notices of one type, that a report lists. The rest are counted. */
const MAX_DIAGNOSTICS = 5000

/** A bounded list without repetitions. */
class Listed {
  readonly #kept = new Map<string, InputError>()
  #more = 0

  add({ message, place }: InputError): void {
    const key = place ? `${place.file}:${place.line} ${message}` : message
    if (this.#kept.has(key)) return
    if (this.#kept.size === MAX_DIAGNOSTICS) this.#more++
    else this.#kept.set(key, { message, ...(place && { place }) })
  }

  get all(): InputError[] {
    const rest = this.#more === 0 ? [] : [{ message: `${this.#more} more are not listed` }]
    return [...this.#kept.values(), ...rest]
  }
}

/** Collects the errors and notices of a scan. */
export class ScanDiagnostics {
  readonly #errors = new Listed()
  readonly #notices = new Map<ScanNotice['type'], Listed>()

  addError(message: string, place?: InputPlace): void {
    this.#errors.add({ message, place })
  }

  notice(type: ScanNotice['type'], message: string, place?: InputPlace): void {
    const listed = this.#notices.get(type) ?? new Listed()
    this.#notices.set(type, listed)
    listed.add({ message, place })
  }

  take(from: {
    errors?: readonly InputError[] | undefined
    notices?: readonly ScanNotice[] | undefined
  }): void {
    for (const error of from.errors ?? []) this.#errors.add(error)
    for (const { type, message, place } of from.notices ?? []) this.notice(type, message, place)
  }

  get errors(): InputError[] {
    return this.#errors.all
  }

  get notices(): ScanNotice[] {
    return [...this.#notices].flatMap(([type, { all }]) => all.map((each) => ({ type, ...each })))
  }
}
