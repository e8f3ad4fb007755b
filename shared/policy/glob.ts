import { AdmissionError } from '../errors.ts'

/**
 * Image globs as Kyverno understands them: the gobwas syntax compiled without separators, so `*`
 * and `**` both match any text, `/` included. `?` is one character, `[abc]`, `[a-z]` and `[!…]` are
 * one character of a set, `{a,b}` is one of several patterns, `\` takes the next character
 * literally. Anchored at both ends, case-sensitive.
 */
export interface Glob {
  readonly pattern: string
  /** True when the whole text matches. Time is at most text length × pattern length, whatever either holds. */
  matches(text: string): boolean
}

/** An image glob, characters: longer than any reference it could match. */
export const MAX_GLOB_CHARS = 1024

/** A compiled glob. Throws `POLICY_INVALID` with the place of the error when the pattern is not one. */
export function compileGlob(pattern: string): Glob {
  if (pattern === '') throw invalidGlob(pattern, 'the pattern is empty')
  if (pattern.length > MAX_GLOB_CHARS) {
    throw new AdmissionError(
      'POLICY_INVALID',
      `glob of ${pattern.length} characters is longer than ${MAX_GLOB_CHARS}`,
    )
  }
  const program = new Compiler(pattern).compile()
  return plainGlob(pattern) ?? { pattern, matches: (text) => run(program, text) }
}

/**
 * The text that every match of a valid glob starts with.
 *
 * @example getFixedStart('ghcr.io/acme/*') // 'ghcr.io/acme/'
 */
export function getFixedStart(pattern: string): string {
  const [literal = ''] = /^(?:[^*?[{\\]|\\.)*/su.exec(pattern) ?? []
  return literal.replaceAll(/\\(.)/gsu, '$1')
}

/** One step of the matcher. Steps are numbered; a step without an explicit target goes on with the next one. */
type Step =
  | { op: 'one'; accepts: (character: string) => boolean }
  | { op: 'fork'; targets: number[] }
  | { op: 'jump'; target: number }
  | { op: 'end' }

/** Recursive descent over the characters (code points) of a pattern, writing steps as it goes. */
class Compiler {
  readonly #pattern: string
  readonly #characters: string[]
  readonly #steps: Step[] = []
  #at = 0

  constructor(pattern: string) {
    this.#pattern = pattern
    this.#characters = [...pattern]
  }

  compile(): readonly Step[] {
    this.#sequence(false)
    this.#steps.push({ op: 'end' })
    return this.#steps
  }

  /** Inside braces a sequence ends before `,` or `}`; outside they are ordinary characters. */
  #sequence(inBraces: boolean): void {
    for (let next = this.#peek(); next !== undefined; next = this.#peek()) {
      if (inBraces && (next === ',' || next === '}')) return
      this.#at++
      if (next === '*') this.#anything()
      else if (next === '?') this.#one(() => true)
      else if (next === '[') this.#one(this.#set())
      else if (next === '{') this.#braces()
      else this.#literal(next === '\\' ? this.#escaped() : next)
    }
  }

  #anything(): void {
    while (this.#peek() === '*') this.#at++
    const start = this.#steps.length
    this.#steps.push({ op: 'fork', targets: [start + 1, start + 3] })
    this.#one(() => true)
    this.#steps.push({ op: 'jump', target: start })
  }

  #braces(): void {
    const open = this.#at - 1
    const fork: Step = { op: 'fork', targets: [] }
    const exits: { op: 'jump'; target: number }[] = []
    this.#steps.push(fork)
    for (;;) {
      fork.targets.push(this.#steps.length)
      this.#sequence(true)
      const exit = { op: 'jump' as const, target: 0 }
      this.#steps.push(exit)
      exits.push(exit)
      const next = this.#peek()
      if (next === undefined) throw invalidGlob(this.#pattern, `"{" is never closed`, open)
      this.#at++
      if (next === '}') break
    }
    for (const exit of exits) exit.target = this.#steps.length
  }

  /** Reads a set: one range or a list of characters, as in gobwas. `[a-z0-9]` is neither. */
  #set(): (character: string) => boolean {
    const open = this.#at - 1
    const negated = this.#peek() === '!'
    if (negated) this.#at++
    const accepts = this.#characters[this.#at + 1] === '-' ? this.#range(open) : this.#list(open)
    return negated ? (character) => !accepts(character) : accepts
  }

  #range(open: number): (character: string) => boolean {
    const [low, , high, close] = this.#characters.slice(this.#at, this.#at + 4)
    if (low === undefined || high === undefined || close !== ']') {
      throw invalidGlob(
        this.#pattern,
        'a set is either one range, "[a-z]", or a list, "[abc]"',
        open,
      )
    }
    if (codePoint(high) < codePoint(low)) {
      throw invalidGlob(this.#pattern, `range "${low}-${high}" is the wrong way round`, open)
    }
    this.#at += 4
    return (character) =>
      codePoint(character) >= codePoint(low) && codePoint(character) <= codePoint(high)
  }

  #list(open: number): (character: string) => boolean {
    const members = new Set<string>()
    for (;;) {
      const next = this.#peek()
      if (next === undefined) throw invalidGlob(this.#pattern, '"[" is never closed', open)
      this.#at++
      if (next === ']') break
      members.add(next === '\\' ? this.#escaped() : next)
    }
    if (members.size === 0) throw invalidGlob(this.#pattern, 'a set is empty', open)
    return (character) => members.has(character)
  }

  #escaped(): string {
    const next = this.#peek()
    if (next === undefined) {
      throw invalidGlob(this.#pattern, 'nothing follows the last "\\"', this.#at - 1)
    }
    this.#at++
    return next
  }

  #literal(expected: string): void {
    this.#one((character) => character === expected)
  }

  #one(accepts: (character: string) => boolean): void {
    this.#steps.push({ op: 'one', accepts })
  }

  #peek(): string | undefined {
    return this.#characters[this.#at]
  }
}

/** Runs all ways through the program at once: no backtracking, so no pattern can make it slow. */
function run(program: readonly Step[], text: string): boolean {
  const seen = new Uint32Array(program.length)
  let round = 1
  let here = enter(program, 0, [], seen, round)
  for (const character of text) {
    round++
    const next: number[] = []
    for (const at of here) {
      const step = program[at]
      if (step?.op === 'one' && step.accepts(character)) enter(program, at + 1, next, seen, round)
    }
    if (next.length === 0) return false
    here = next
  }
  return here.includes(program.length - 1)
}

/** Adds to a list every step that reads a character or ends, reachable from `start` without reading one. */
function enter(
  program: readonly Step[],
  start: number,
  into: number[],
  seen: Uint32Array,
  round: number,
): number[] {
  const waiting = [start]
  for (let at = waiting.pop(); at !== undefined; at = waiting.pop()) {
    if (seen[at] === round) continue
    seen[at] = round
    const step = program[at]
    if (step?.op === 'fork') waiting.push(...step.targets)
    else if (step?.op === 'jump') waiting.push(step.target)
    else into.push(at)
  }
  return into
}

function codePoint(character: string): number {
  return character.codePointAt(0) ?? 0
}

function invalidGlob(pattern: string, reason: string, at?: number): AdmissionError {
  const place = at === undefined ? '' : ` at character ${at + 1}`
  return new AdmissionError('POLICY_INVALID', `glob ${JSON.stringify(pattern)}${place}: ${reason}`)
}

/**
 * The fast path for patterns whose only wildcards are stars, as nearly all are; undefined for any
 * other. `indexOf` is many times faster than the automaton.
 */
function plainGlob(pattern: string): Glob | undefined {
  if (/[?[{\\]/.test(pattern)) return undefined
  const [first = '', ...middle] = pattern.split(/\*+/)
  const last = middle.pop()
  if (last === undefined) return { pattern, matches: (text) => text === first }
  return { pattern, matches: (text) => isJoined(first, middle, last, text) }
}

/** True when the text is the pieces in their order with any text between them: leftmost first, the last at the end. */
function isJoined(first: string, middle: readonly string[], last: string, text: string): boolean {
  if (!text.startsWith(first)) return false
  let at = first.length
  for (const piece of middle) {
    const found = text.indexOf(piece, at)
    if (found < 0) return false
    at = found + piece.length
  }
  return text.length - last.length >= at && text.endsWith(last)
}

/** False for a glob of images that is about names. It is matched without an image's digest. */
export function isAboutDigests(pattern: string): boolean {
  return /@|sha(256|512):|[0-9a-f]{64}/.test(pattern)
}
