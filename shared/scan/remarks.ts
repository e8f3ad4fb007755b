import type { InputFault, InputPlace } from '../apiserver/source.ts'
import { MAX_LISTED_REMARKS } from '../limits/scan-results.ts'
import type { ScanNotice } from './report.ts'

/** A bounded list without repetitions. */
class Listed {
  readonly #kept = new Map<string, InputFault>()
  #more = 0

  add({ message, place }: InputFault): void {
    const key = place ? `${place.file}:${place.line} ${message}` : message
    if (this.#kept.has(key)) return
    if (this.#kept.size === MAX_LISTED_REMARKS) this.#more++
    else this.#kept.set(key, { message, ...(place && { place }) })
  }

  get all(): InputFault[] {
    const rest = this.#more === 0 ? [] : [{ message: `${this.#more} more are not listed` }]
    return [...this.#kept.values(), ...rest]
  }
}

/** Collects the faults and notices of a scan. */
export class ScanRemarks {
  readonly #faults = new Listed()
  readonly #notices = new Map<ScanNotice['type'], Listed>()

  fault(message: string, place?: InputPlace): void {
    this.#faults.add({ message, place })
  }

  notice(type: ScanNotice['type'], message: string, place?: InputPlace): void {
    const listed = this.#notices.get(type) ?? new Listed()
    this.#notices.set(type, listed)
    listed.add({ message, place })
  }

  take(from: {
    faults?: readonly InputFault[] | undefined
    notices?: readonly ScanNotice[] | undefined
  }): void {
    for (const fault of from.faults ?? []) this.#faults.add(fault)
    for (const { type, message, place } of from.notices ?? []) this.notice(type, message, place)
  }

  get faults(): InputFault[] {
    return this.#faults.all
  }

  get notices(): ScanNotice[] {
    return [...this.#notices].flatMap(([type, { all }]) => all.map((each) => ({ type, ...each })))
  }
}
