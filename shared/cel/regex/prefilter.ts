import { MATCH, type RegexProgram, RUNE, SET, SPLIT } from './program.ts'

/** Returns the first offset at or after `at` where a match could start, or -1. */
export type Prefilter = (text: string, at: number) => number

/** Builds the prefilter of a program from its literal prefix or its possible first characters. */
export function createPrefilter(program: RegexProgram): Prefilter {
  const { prefix } = program
  if (prefix !== '') return (text, at) => text.indexOf(prefix, at)
  const ascii = firstCharacters(program)
  if (ascii === undefined) return (_, at) => at
  return (text, at) => {
    for (let i = at; i < text.length; i++) {
      const unit = text.charCodeAt(i)
      if (unit > 127 || ascii[unit] === 1) return i
    }
    return -1
  }
}

/**
 * A table with 1 for each ASCII character that can start a match; undefined if a match can be
 * empty.
 */
function firstCharacters({ ops, outs, args, sets, start }: RegexProgram): Uint8Array | undefined {
  const ascii = new Uint8Array(128)
  const reached = new Set([start])
  for (const pc of reached) {
    const op = ops[pc]
    const arg = args[pc] ?? 0
    if (op === MATCH) return undefined
    if (op === RUNE) ascii[arg] = 1
    else if (op === SET) {
      const set = sets[arg] ?? []
      for (let i = 0; i < set.length; i += 2) ascii.fill(1, set[i], (set[i + 1] ?? 0) + 1)
    } else {
      // Assertions are assumed to hold.
      reached.add(outs[pc] ?? 0)
      if (op === SPLIT) reached.add(arg)
    }
  }
  return ascii
}
