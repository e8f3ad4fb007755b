import type { PolicyEvent } from '#shared/events/event.ts'
import { MAX_TALLIED_NAMES } from '#shared/limits/events.ts'

/** The outcomes of a review, worst first. */
export const OUTCOMES = ['denied', 'undecided', 'warned', 'admitted'] as const
export type ReviewOutcome = (typeof OUTCOMES)[number]
export type OutcomeCounts = Record<ReviewOutcome, number>

export const NO_POLICY = '(before any policy)'

export function createCounts(): OutcomeCounts {
  return { denied: 0, undecided: 0, warned: 0, admitted: 0 }
}

export function sumCounts({ denied, undecided, warned, admitted }: OutcomeCounts): number {
  return denied + undecided + warned + admitted
}

/** Returns one policy's outcome for a review, regardless of other policies. */
export function getOutcome({ status, action, verdict }: PolicyEvent): ReviewOutcome {
  if (status === 'pass' || status === 'skip') return 'admitted'
  // A violation that predates an update has the action `deny`, but is admitted.
  if (action !== 'deny' || verdict === 'allow') return 'warned'
  return status === 'fail' ? 'denied' : 'undecided'
}

/** Admitted only because of `Audit`, `Warn` or a cluster in audit mode. */
export function isAudited({ verdict, status, action }: PolicyEvent): boolean {
  return verdict === 'allow' && (status === 'fail' || status === 'error') && action !== 'deny'
}

export function pickWorse(a: ReviewOutcome, b: ReviewOutcome): ReviewOutcome {
  return OUTCOMES.indexOf(a) <= OUTCOMES.indexOf(b) ? a : b
}

/** A bounded map of rows by name. */
export class Rows<Row> {
  readonly named = new Map<string, Row>()
  /** True once a name was dropped because the map was full. */
  isFull = false

  /** Returns the row of a name, and creates it unless the map is full. */
  at(name: string, make: () => Row, room = MAX_TALLIED_NAMES): Row | undefined {
    const known = this.named.get(name)
    if (known !== undefined) return known
    if (this.named.size >= room) {
      this.isFull = true
      return undefined
    }
    const row = make()
    this.named.set(name, row)
    return row
  }
}

/** A map that forgets its oldest entries, and always keeps the last `size`. */
export class Recent<Value> {
  readonly #size: number
  #young = new Map<string, Value>()
  #old = new Map<string, Value>()

  constructor(size: number) {
    this.#size = size
  }

  get(key: string): Value | undefined {
    return this.#young.get(key) ?? this.#old.get(key)
  }

  set(key: string, value: Value): void {
    if (this.#young.size >= this.#size) [this.#old, this.#young] = [this.#young, new Map()]
    this.#young.set(key, value)
  }
}
