import { grouped } from '../../grouped.ts'
import type { ScannedObject } from '../report.ts'
import { describeRegression, findFutileEdits, findNewFindings } from './compare.ts'
import {
  collectEdits,
  createOverlapTest,
  type FieldEdit,
  type PlannedEdit,
  splitInHalves,
  toPathKey,
  toPatternKey,
} from './edit.ts'

/** Why a batch of edits is reverted, and which of them the scan points at. */
export interface FixSetback {
  why: string
  suspects: readonly PlannedEdit[]
}

/** Searches for the working fixes of one object: all at once, then in smaller batches. */
export class Repair {
  /** The object's index in every report. */
  readonly index: number
  fixed = 0
  /** The edits that are being tried. */
  batch: readonly PlannedEdit[] = []
  #waiting: (readonly PlannedEdit[])[] = []
  /** A kept fix can reveal others, or make a reverted one work. */
  #needsPlan = true
  readonly #reasons = new Map<string, string>()

  constructor(index: number) {
    this.index = index
  }

  /** Moves on to the next batch, unless the present one is undecided. False if there is none. */
  advance(object: ScannedObject): boolean {
    if (this.batch.length > 0) return true
    if (this.#waiting.length === 0 && this.#needsPlan) {
      const edits = collectEdits(object).filter(({ objection }) => objection === undefined)
      this.#waiting = [edits]
      this.#needsPlan = false
      this.#reasons.clear()
    }
    this.batch = this.#waiting.shift() ?? []
    return this.batch.length > 0
  }

  refuse({ path }: FieldEdit, why: string): void {
    this.#reasons.set(toPathKey(path), why)
  }

  whyLeft({ path }: FieldEdit): string | undefined {
    return this.#reasons.get(toPathKey(path))
  }

  dropRefused(): void {
    this.batch = this.batch.filter((edit) => this.whyLeft(edit) === undefined)
  }

  /** Returns undefined if the batch worked. */
  setback(before: ScannedObject, after: ScannedObject): FixSetback | undefined {
    const added = findNewFindings(before, after, this.batch)
    if (added[0] !== undefined) {
      const suspects = this.batch.filter(createOverlapTest(added.flatMap(({ fields }) => fields)))
      return { why: describeRegression(added[0], 'the object'), suspects }
    }
    const suspects = findFutileEdits(after, this.batch)
    return suspects.length > 0 ? { why: 'the check would still fail on it', suspects } : undefined
  }

  keep(): void {
    this.fixed += this.batch.length
    this.batch = []
    this.#needsPlan = true
  }

  takeBack({ why, suspects }: FixSetback): void {
    const parts = narrow(this.batch, new Set(suspects))
    if (parts.length === 0) for (const edit of this.batch) this.refuse(edit, why)
    this.#waiting.unshift(...parts)
    this.batch = []
  }
}

/** Smaller batches to try, or none if every edit is known to be bad. */
function narrow(
  batch: readonly PlannedEdit[],
  suspects: ReadonlySet<PlannedEdit>,
): PlannedEdit[][] {
  const others = batch.filter((edit) => !suspects.has(edit))
  if (others.length > 0 && suspects.size > 0) return [others, [...suspects]]
  // A fix that is bad for one container tends to be bad for all of them.
  const alike = [...grouped(batch, ({ path }) => toPatternKey(path)).values()]
  if (alike.length > 1) return splitInHalves(alike).map((half) => half.flat())
  return suspects.size > 0 || batch.length === 1 ? [] : splitInHalves(batch)
}
