import type { CountWork } from '../types.ts'
import { assertionsAt } from './assertion.ts'
import type { Slots } from './pike-vm.ts'
import { createPrefilter, type Prefilter } from './prefilter.ts'
import { ASSERT, CAPTURE, MATCH, type RegexProgram, RUNE, SPLIT } from './program.ts'
import { includes } from './ranges.ts'
import { countCodeUnits, runeAt } from './syntax.ts'

/** The size of the visited set in (instruction, position) pairs: 4 KB, cleared for every search. */
const MAX_PAIRS = 1 << 15

/** The time of one step, in about nanoseconds. */
const STEP_WORK = 40

/** True when the visited set is large enough for this program and input. */
export function fitsBacktracker({ ops }: RegexProgram, text: string): boolean {
  return ops.length * (text.length + 1) <= MAX_PAIRS
}

/**
 * A bounded backtracker. It finds the same match as the `PikeVm`, faster on small programs and
 * inputs, and stays linear by visiting each (instruction, position) pair at most once.
 */
export class Backtracker {
  /** Instructions visited. */
  steps = 0
  readonly #program: RegexProgram
  readonly #nextStart: Prefilter
  /** One bit for each (instruction, position) pair already tried. */
  #visited = new Uint32Array(0)
  /**
   * Pairs of (position, pc) still to try, or (saved value, -1 - slot) to restore a capture slot.
   */
  readonly #stack: number[] = []

  constructor(program: RegexProgram) {
    this.#program = program
    this.#nextStart = createPrefilter(program)
  }

  /** The leftmost match at or after `from`, if any. The input must satisfy `fitsBacktracker`. */
  find(text: string, from: number, count?: CountWork): Slots | undefined {
    const before = this.steps
    const found = this.#find(text, from)
    count?.((this.steps - before) * STEP_WORK)
    return found
  }

  #find(text: string, from: number): Slots | undefined {
    const { ops, anchored, slots } = this.#program
    let at = anchored && from > 0 ? -1 : this.#nextStart(text, from)
    if (at < 0) return undefined
    const words = (ops.length * (text.length + 1) + 31) >> 5
    if (this.#visited.length < words) this.#visited = new Uint32Array(words)
    else this.#visited.fill(0, 0, words)
    const found = new Array<number>(slots).fill(-1)
    while (at >= 0 && at <= text.length && (at === 0 || !anchored)) {
      found[0] = at
      if (this.#matches(text, at, found)) return found
      at = this.#nextStart(text, at + countCodeUnits(runeAt(text, at)))
    }
    return undefined
  }

  /** Tries a match starting at `from`. Fills `found` on success and restores it on failure. */
  #matches(text: string, from: number, found: number[]): boolean {
    const { ops, outs, args, sets, start } = this.#program
    const visited = this.#visited
    const stack = this.#stack
    const width = text.length + 1
    let steps = 0
    stack[0] = from
    stack[1] = start
    // The array is reused without shrinking; entries from `size` on are stale.
    for (let size = 2; size > 0;) {
      let pc = stack[--size] ?? 0
      let at = stack[--size] ?? 0
      if (pc < 0) {
        found[-1 - pc] = at
        continue
      }
      for (;;) {
        steps++
        const pair: number = pc * width + at
        const bit = 1 << (pair & 31)
        const word = visited[pair >> 5] ?? 0
        if ((word & bit) !== 0) break
        visited[pair >> 5] = word | bit
        const op = ops[pc]
        const arg = args[pc] ?? 0
        pc = outs[pc] ?? 0
        if (op === SPLIT) {
          stack[size++] = at
          stack[size++] = arg
        } else if (op === CAPTURE) {
          stack[size++] = found[arg] ?? -1
          stack[size++] = -1 - arg
          found[arg] = at
        } else if (op === ASSERT) {
          if ((arg & ~assertionsAt(text, at)) !== 0) break
        } else if (op === MATCH) {
          found[1] = at
          this.steps += steps
          return true
        } else {
          if (at === text.length) break
          let rune = text.charCodeAt(at)
          if (rune >= 0xd800) rune = runeAt(text, at)
          if (op === RUNE ? rune !== arg : !includes(sets[arg] ?? [], rune)) break
          at += countCodeUnits(rune)
        }
      }
    }
    this.steps += steps
    return false
  }
}
