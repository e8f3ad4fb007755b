import { isJsonEqual, type JsonObject } from '../../json.ts'

/**
 * Which mutators run again in the second round. Webhooks and policies each keep one of these per
 * request. A mutator with `IfNeeded` waits once it has run, and becomes due when the object changes
 * after that.
 */
export class Reinvocation {
  round: 0 | 1 = 0
  /** True once a mutator has changed the object, which is what starts a second round. */
  isRequested = false
  readonly #ran = new Set<string>()
  readonly #waiting = new Set<string>()
  /** Maps each mutator that must run again to the mutator whose change caused that. */
  readonly #due = new Map<string, string>()
  #output: JsonObject | null = null

  /** Starts a pass. In the second round, other stages may have changed the object since `leave`. */
  enter(object: JsonObject | null, others: string): void {
    if (this.round === 1 && !isJsonEqual(object, this.#output)) this.#promote(others)
  }

  leave(object: JsonObject | null): void {
    this.#output = object
  }

  /** Comes before `ran` for the same mutator, so that its own change does not make it due. */
  changed(by: string): void {
    this.isRequested = true
    this.#promote(by)
  }

  ran(id: string, reinvocationPolicy: string): void {
    this.#ran.add(id)
    if (reinvocationPolicy === 'IfNeeded') this.#waiting.add(id)
  }

  /**
   * Returns the mutator whose change causes this one to run again; undefined in the first round.
   */
  dueTo(id: string): string | undefined {
    return this.round === 1 ? this.#due.get(id) : undefined
  }

  /** Why a mutator that matches does not run in this round; undefined if it runs. */
  skipReason(id: string): string | undefined {
    if (this.round === 0 || this.#due.has(id)) return undefined
    if (!this.#ran.has(id)) return 'it matches now, but only what ran in round 0 can run in round 1'
    return this.#waiting.has(id)
      ? 'the object has not changed since it ran'
      : 'its reinvocationPolicy is Never'
  }

  #promote(by: string): void {
    for (const id of this.#waiting) if (!this.#due.has(id)) this.#due.set(id, by)
    this.#waiting.clear()
  }
}
