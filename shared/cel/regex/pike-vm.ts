import type { CountWork } from '../types.ts'
import { assertionsAt, NONE } from './assertion.ts'
import { createPrefilter, type Prefilter } from './prefilter.ts'
import { ASSERT, CAPTURE, MATCH, matchesRune, type RegexProgram, SPLIT } from './program.ts'
import { grown } from './ranges.ts'
import { countCodeUnits, runeAt } from './syntax.ts'

/**
 * Start and end offsets of a match and then of each group; -1 for a group that did not participate.
 */
export type Slots = ArrayLike<number>

/** The threads waiting for the next character, in priority order: a pc and capture slots each. */
interface Threads {
  pcs: Int32Array
  slots: Int32Array
  count: number
}

/** The initial capacity; few programs need more. */
const FIRST_THREADS = 16

/** The time of one step, and of copying one capture slot in it, in about nanoseconds. */
const STEP_WORK = 40
const SLOT_WORK = 2

/**
 * A Pike VM: simulates the NFA with all threads in lockstep and finds the match that backtracking
 * would find first, in O(input × program).
 */
export class PikeVm {
  /** Instructions visited. */
  steps = 0
  readonly #program: RegexProgram
  readonly #nextStart: Prefilter
  /** By instruction: the last round in which it was reached. */
  readonly #marks: Int32Array
  #round = 0
  #now: Threads
  #next: Threads
  /** The pcs still to visit, or -1 - slot on top of the value to restore to that capture slot. */
  readonly #stack: number[] = []
  /** The capture slots of the current thread. */
  readonly #captures: Int32Array

  constructor(program: RegexProgram) {
    this.#program = program
    this.#nextStart = createPrefilter(program)
    const size = program.ops.length
    this.#marks = new Int32Array(size)
    this.#now = threads(program.slots)
    this.#next = threads(program.slots)
    this.#captures = new Int32Array(program.slots)
  }

  /** The leftmost match at or after `from`, if any. */
  find(text: string, from: number, count?: CountWork): Slots | undefined {
    const { anchored, start, slots } = this.#program
    const work = STEP_WORK + slots * SLOT_WORK
    let found: Slots | undefined
    this.#now.count = 0
    for (let at = from; ;) {
      const before = this.steps
      if (this.#now.count === 0) {
        if (found !== undefined) return found
        at = this.#nextStart(text, at)
        if (at < 0 || (anchored && at > 0)) return undefined
        this.#round++
      }
      if (found === undefined && (at === 0 || !anchored)) {
        this.#captures.fill(-1)
        this.#captures[0] = at
        this.#reach(this.#now, start, text, at)
      }
      const rune = at < text.length ? runeAt(text, at) : NONE
      const after = at + countCodeUnits(rune)
      found = this.#step(text, at, rune, after) ?? found
      count?.((this.steps - before) * work)
      if (rune === NONE) return found
      at = after
    }
  }

  /**
   * Advances all threads by one character. Returns a match that ends before it, which cuts off the
   * threads of lower priority.
   */
  #step(text: string, at: number, rune: number, after: number): Int32Array | undefined {
    const { ops, outs, slots } = this.#program
    const now = this.#now
    const next = this.#next
    this.#round++
    next.count = 0
    let found: Int32Array | undefined
    for (let i = 0; i < now.count && found === undefined; i++) {
      const pc = now.pcs[i] ?? 0
      if (ops[pc] === MATCH) {
        found = now.slots.slice(i * slots, (i + 1) * slots)
        found[1] = at
      } else if (rune !== NONE && matchesRune(this.#program, pc, rune)) {
        for (let slot = 0; slot < slots; slot++)
          this.#captures[slot] = now.slots[i * slots + slot] ?? -1
        this.#reach(next, outs[pc] ?? 0, text, after)
      }
    }
    this.#now = next
    this.#next = now
    return found
  }

  /** Adds the epsilon closure of an instruction to the thread list. */
  #reach(into: Threads, from: number, text: string, at: number): void {
    const { ops, outs, args } = this.#program
    const marks = this.#marks
    const stack = this.#stack
    const captures = this.#captures
    stack.push(from)
    for (let pc = stack.pop(); pc !== undefined; pc = stack.pop()) {
      if (pc < 0) {
        captures[-1 - pc] = stack.pop() ?? -1
        continue
      }
      this.steps++
      if (marks[pc] === this.#round) continue
      marks[pc] = this.#round
      const op = ops[pc]
      const arg = args[pc] ?? 0
      if (op === SPLIT) stack.push(arg, outs[pc] ?? 0)
      else if (op === CAPTURE) {
        stack.push(captures[arg] ?? -1, -1 - arg, outs[pc] ?? 0)
        captures[arg] = at
      } else if (op === ASSERT) {
        if ((arg & ~assertionsAt(text, at)) === 0) stack.push(outs[pc] ?? 0)
      } else {
        this.#add(into, pc)
      }
    }
  }

  #add(into: Threads, pc: number): void {
    const { slots } = this.#program
    if (into.count === into.pcs.length) {
      into.pcs = grown(into.pcs)
      into.slots = grown(into.slots)
    }
    const from = into.count * slots
    for (let slot = 0; slot < slots; slot++) into.slots[from + slot] = this.#captures[slot] ?? -1
    into.pcs[into.count++] = pc
  }
}

function threads(slots: number): Threads {
  return {
    pcs: new Int32Array(FIRST_THREADS),
    slots: new Int32Array(FIRST_THREADS * slots),
    count: 0,
  }
}
