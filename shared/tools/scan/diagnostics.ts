import type { InputError, InputPlace, ReadError } from '../apiserver/source.ts'
import type { ScanInput } from './input.ts'
import type { ScanNotice } from './report.ts'

/** The most errors, or notices of one type, that a report lists. The rest are counted. */
const MAX_DIAGNOSTICS = 5000

/** A bounded list without repetitions. */
class Listed {
  readonly #kept = new Map<string, InputError>()
  #more = 0

  add({ message, place }: InputError, advice?: string): void {
    const key = place ? `${place.file}:${place.line} ${message}` : message
    if (this.#kept.has(key)) return
    if (this.#kept.size === MAX_DIAGNOSTICS) this.#more++
    else
      this.#kept.set(key, {
        message: advice ? `${message}; ${advice}` : message,
        ...(place && { place }),
      })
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
  #adviseOnStray: ScanInput['adviseOnStray']

  constructor(adviseOnStray?: ScanInput['adviseOnStray']) {
    this.#adviseOnStray = adviseOnStray
  }

  addError(message: string, place?: InputPlace): void {
    this.#errors.add({ message, place })
  }

  addReadError(error: ReadError): void {
    if (error.kind === 'repeated') {
      this.notice(
        'info',
        `${error.message}: Helm installs the last value, so the scan uses that one, but Flux and kustomize reject such a chart`,
        error.place,
      )
      return
    }
    const isStray = error.kind === 'not-an-object'
    const advice = isStray ? this.#adviseOnStray?.(error.place?.file) : undefined
    if (advice !== undefined) this.#adviseOnStray = undefined
    this.#errors.add(error, advice)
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
