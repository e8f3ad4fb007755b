import { grouped } from '../../grouped.ts'
import type { ScannedObject } from '../report.ts'
import { futileEdits, harmText, newFindings } from './compare.ts'
import { type FieldEdit, halves, overlapWith, pathKey, patternKey } from './edit.ts'
import { type WantedEdit, wantedEdits } from './wanted.ts'

/** Why a batch of edits is taken back, and which of them the scan points at. */
export interface FixSetback {
  why: string
  suspects: readonly WantedEdit[]
}

/** The search for the good fixes of one object: all at once, and in smaller batches if that fails. */
export class Repair {
  /** Among the objects of every report. */
  readonly index: number
  fixed = 0
  /** What is being tried. */
  batch: readonly WantedEdit[] = []
  #waiting: (readonly WantedEdit[])[] = []
  /** A kept fix can reveal others, or make one work that was taken back. */
  #needsPlan = true
  readonly #reasons = new Map<string, string>()

  constructor(index: number) {
    this.index = index
  }

  /** Moves on to the next batch, unless the present one is undecided. False if there is none. */
  advance(object: ScannedObject): boolean {
    if (this.batch.length > 0) return true
    if (this.#waiting.length === 0 && this.#needsPlan) {
      const edits = wantedEdits(object).filter(({ objection }) => objection === undefined)
      this.#waiting = [edits]
      this.#needsPlan = false
      this.#reasons.clear()
    }
    this.batch = this.#waiting.shift() ?? []
    return this.batch.length > 0
  }

  refuse({ path }: FieldEdit, why: string): void {
    this.#reasons.set(pathKey(path), why)
  }

  whyLeft({ path }: FieldEdit): string | undefined {
    return this.#reasons.get(pathKey(path))
  }

  dropRefused(): void {
    this.batch = this.batch.filter((edit) => this.whyLeft(edit) === undefined)
  }

  /** Undefined if the batch did what it should. */
  setback(before: ScannedObject, after: ScannedObject): FixSetback | undefined {
    const added = newFindings(before, after, this.batch)
    if (added[0] !== undefined) {
      const suspects = this.batch.filter(overlapWith(added.flatMap(({ fields }) => fields)))
      return { why: harmText(added[0], 'the object'), suspects }
    }
    const suspects = futileEdits(after, this.batch)
    return suspects.length > 0 ? { why: 'the check would still fail on it', suspects } : undefined
  }

  keep(): void {
    this.fixed += this.batch.length
    this.batch = []
    this.#needsPlan = true
  }

  takeBack({ why, suspects }: FixSetback): void {
    const parts = narrowed(this.batch, new Set(suspects))
    if (parts.length === 0) for (const edit of this.batch) this.refuse(edit, why)
    this.#waiting.unshift(...parts)
    this.batch = []
  }
}

/** Smaller batches to try, or none if every edit is known to be bad. */
function narrowed(batch: readonly WantedEdit[], suspects: ReadonlySet<WantedEdit>): WantedEdit[][] {
  const others = batch.filter((edit) => !suspects.has(edit))
  if (others.length > 0 && suspects.size > 0) return [others, [...suspects]]
  // A fix that is bad for one container tends to be bad for all of them.
  const alike = [...grouped(batch, ({ path }) => patternKey(path)).values()]
  if (alike.length > 1) return halves(alike).map((half) => half.flat())
  return suspects.size > 0 || batch.length === 1 ? [] : halves(batch)
}
