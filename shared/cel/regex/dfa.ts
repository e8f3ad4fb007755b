import type { CountWork } from '../types.ts'
import { ASSERTION_RANGES, assertionsBetween, getRepresentative, NONE } from './assertion.ts'
import { createPrefilter, type Prefilter } from './prefilter.ts'
import { ASSERT, CAPTURE, MATCH, matchesRune, type RegexProgram, RUNE, SPLIT } from './program.ts'
import { grown, lastNotAbove } from './ranges.ts'
import { countCodeUnits, runeAt } from './syntax.ts'

/**
 * The size of the state cache in numbers (transitions and states), about 1 MB. When it is full, it
 * is reset and matching continues.
 */
const MAX_CACHE_SIZE = 1 << 18

/** A transition is a state number (from 1), one of these, or 0 if not yet computed. */
const DEAD = -1
const MATCHED = -2

const START = 1

/** The time of one step in building a state, in about nanoseconds. */
const STEP_WORK = 300

/**
 * The previous character as assertions see it, then the sorted pcs, before their epsilon closure.
 */
type State = readonly number[]

/**
 * A lazily built DFA over character classes that tests whether a program matches anywhere. A
 * character takes constant time on a cached transition, and time linear in the program otherwise.
 */
export class Dfa {
  /** Instructions visited while building states. */
  steps = 0
  readonly #program: RegexProgram
  readonly #nextStart: Prefilter
  /** First character of every class, in order. */
  readonly #classes: readonly number[]
  /** Class by ASCII character. */
  readonly #ascii: Uint16Array
  /** Transitions per state: one for every class and one for the end of the text. */
  readonly #width: number
  readonly #marks: Int32Array
  #generation = 0
  #states: State[] = []
  #numbers = new Map<string, number>()
  #rows = new Int32Array(0)
  #cacheSize = 0

  constructor(program: RegexProgram) {
    this.#program = program
    this.#nextStart = createPrefilter(program)
    this.#classes = buildClasses(program)
    this.#width = this.#classes.length + 1
    this.#ascii = new Uint16Array(128)
    for (let rune = 0; rune < 128; rune++) this.#ascii[rune] = lastNotAbove(this.#classes, rune)
    this.#marks = new Int32Array(program.ops.length)
    this.#reset()
  }

  /** True when the program matches somewhere in the text. */
  test(text: string, count?: CountWork): boolean {
    const ascii = this.#ascii
    const width = this.#width
    const { prefix, hasAsserts } = this.#program
    let state = START
    // Skipping ahead loses the previous character, which assertions need unless a prefix comes
    // first.
    let at = hasAsserts && prefix === '' ? 0 : this.#nextStart(text, 0)
    if (at < 0) return false
    while (at < text.length) {
      let rune = text.charCodeAt(at)
      if (rune > 0x7f) rune = runeAt(text, at)
      at += countCodeUnits(rune)
      const column = rune < 128 ? (ascii[rune] ?? 0) : lastNotAbove(this.#classes, rune)
      state = this.#rows[state * width + column] || this.#build(state, rune, column, count)
      if (state < 0) return state === MATCHED
    }
    const last = this.#rows[state * width + width - 1] || this.#build(state, NONE, width - 1, count)
    return last === MATCHED
  }

  /** Computes a transition and caches it, unless the cache was reset meanwhile. */
  #build(number: number, rune: number, column: number, count?: CountWork): number {
    const before = this.steps
    const states = this.#states
    const next = this.#follow(states[number] ?? [], rune)
    const to = typeof next === 'number' ? next : this.#intern(next, getRepresentative(rune))
    if (states === this.#states) this.#rows[number * this.#width + column] = to
    count?.((this.steps - before) * STEP_WORK)
    return to
  }

  /** The pcs reached from a state by consuming `rune`. */
  #follow([before = NONE, ...stack]: State, rune: number): number[] | typeof DEAD | typeof MATCHED {
    const { ops, outs, args, hasAsserts, anchored, start } = this.#program
    const holds = hasAsserts ? assertionsBetween(before, rune) : 0
    const marks = this.#marks
    const generation = ++this.#generation
    const next: number[] = []
    for (let pc = stack.pop(); pc !== undefined; pc = stack.pop()) {
      this.steps++
      if (marks[pc] === generation) continue
      marks[pc] = generation
      const op = ops[pc] ?? MATCH
      if (op === MATCH) return MATCHED
      const out = outs[pc] ?? 0
      if (op === SPLIT) stack.push(args[pc] ?? 0, out)
      else if (op === CAPTURE || (op === ASSERT && ((args[pc] ?? 0) & ~holds) === 0))
        stack.push(out)
      else if (op !== ASSERT && rune !== NONE && matchesRune(this.#program, pc, rune))
        next.push(out)
    }
    // An unanchored match may start after any character.
    if (rune !== NONE && !anchored) next.push(start)
    return next.length === 0 ? DEAD : next
  }

  /** Interns the state with these pcs and returns its number. */
  #intern(pcs: readonly number[], before: number): number {
    const state = [...new Set(pcs)].sort((a, b) => a - b)
    state.unshift(this.#program.hasAsserts ? before : NONE)
    const known = this.#numbers.get(`${state}`)
    if (known !== undefined) return known
    this.#cacheSize += this.#width + state.length
    if (this.#cacheSize > MAX_CACHE_SIZE) this.#reset()
    return this.#add(state)
  }

  #add(state: State): number {
    const number = this.#states.push(state) - 1
    this.#numbers.set(`${state}`, number)
    while ((number + 1) * this.#width > this.#rows.length) this.#rows = grown(this.#rows)
    return number
  }

  /** Resets the cache to the start state. State number 0 is unused. */
  #reset(): void {
    this.#states = [[]]
    this.#numbers = new Map()
    this.#rows = new Int32Array(4 * this.#width)
    this.#cacheSize = 0
    this.#add([NONE, this.#program.start])
  }
}

/** The first character of each equivalence class: a range that the program treats uniformly. */
function buildClasses({ ops, args, sets, hasAsserts }: RegexProgram): readonly number[] {
  const firsts = new Set([0])
  for (const ranges of hasAsserts ? [...sets, ASSERTION_RANGES] : sets) {
    for (const [i, rune] of ranges.entries()) firsts.add(rune + (i % 2))
  }
  for (const [pc, op] of ops.entries()) {
    const rune = args[pc] ?? 0
    if (op === RUNE) firsts.add(rune).add(rune + 1)
  }
  return [...firsts].sort((a, b) => a - b)
}
