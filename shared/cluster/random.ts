import { compileRegex } from '../cel/regex/engine.ts'
import type { RegexNode } from '../cel/regex/node.ts'
import { parse } from '../cel/regex/parse.ts'

/** A text that `random` makes, characters. */
const MAX_RANDOM_CHARS = 1024

/** Returns a uniformly distributed integer in [0, `bound`). */
export type Draw = (bound: number) => number

/** Maximum repetitions of `*`, `+` and `{n,}` beyond their minimum. */
const MAX_EXTRA_REPEATS = 10

/**
 * A random string that fully matches an RE2 pattern. Throws a SyntaxError for an invalid pattern,
 * and a RangeError when the string is too long or fails an assertion (`a\bb`): there is no
 * backtracking.
 */
export function randomText(pattern: string, draw: Draw = secureDraw): string {
  const { node } = parse(pattern)
  const made = new StringGenerator(draw).make(node)
  if (!compileRegex(`^(?:${pattern})$`).test(made)) {
    throw new RangeError('could not generate a string that matches the pattern')
  }
  return made
}

class StringGenerator {
  readonly #draw: Draw
  #left = MAX_RANDOM_CHARS

  constructor(draw: Draw) {
    this.#draw = draw
  }

  make(node: RegexNode): string {
    switch (node.op) {
      case 'literal':
        return this.#text(node.runes)
      case 'class':
        return this.#text([this.#oneOf(node.runes)])
      case 'capture':
        return this.make(node.sub)
      case 'concat':
        return node.subs.map((sub) => this.make(sub)).join('')
      case 'alternate':
        return this.#either(node.subs)
      case 'repeat': {
        const spread = node.max < 0 ? MAX_EXTRA_REPEATS : node.max - node.min
        const count = node.min + this.#draw(spread + 1)
        let out = ''
        for (let i = 0; i < count; i++) out += this.make(node.sub)
        return out
      }
      default:
        // Assertions are checked afterwards, against the whole string.
        return ''
    }
  }

  #either(subs: readonly RegexNode[]): string {
    const chosen = subs[this.#draw(subs.length)]
    return chosen === undefined ? '' : this.make(chosen)
  }

  #text(runes: readonly number[]): string {
    this.#left -= runes.length
    if (this.#left < 0)
      throw new RangeError(`the text has more than ${MAX_RANDOM_CHARS} characters`)
    return String.fromCodePoint(...runes)
  }

  /** Picks from a class, preferring printable ASCII so that `.` and `[^a]` give readable output. */
  #oneOf(ranges: readonly number[]): number {
    const printable = within(ranges, 0x20, 0x7e)
    const runs = printable.length > 0 ? printable : within(ranges, 0, 0x10ffff)
    let at = this.#draw(runs.reduce((sum, [first, last]) => sum + last - first + 1, 0))
    for (const [first, last] of runs) {
      if (at <= last - first) return first + at
      at -= last - first + 1
    }
    throw new RangeError('a class of the pattern is empty')
  }
}

function within(ranges: readonly number[], low: number, high: number): [number, number][] {
  const runs: [number, number][] = []
  for (let i = 0; i < ranges.length; i += 2) {
    const [first, last] = [Math.max(ranges[i] ?? 0, low), Math.min(ranges[i + 1] ?? 0, high)]
    if (first <= last) runs.push([first, last])
  }
  return runs
}

/** Uses rejection sampling to avoid modulo bias. */
function secureDraw(bound: number): number {
  const limit = 2 ** 32 - (2 ** 32 % bound)
  for (;;) {
    const [value = 0] = crypto.getRandomValues(new Uint32Array(1))
    if (value < limit) return value % bound
  }
}
