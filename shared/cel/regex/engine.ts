import type { CountWork, Regex } from '../types.ts'
import { Backtracker, fitsBacktracker } from './backtrack.ts'
import { Dfa } from './dfa.ts'
import { parse } from './parse.ts'
import { PikeVm, type Slots } from './pike-vm.ts'
import { compileProgram, type RegexProgram } from './program.ts'
import { countCodeUnits, refuse, runeAt, TOO_LARGE } from './syntax.ts'

/** The number of `test` calls on short inputs before a DFA is built. */
const TESTS_BEFORE_DFA = 4
/** The most capture slots that all threads may need at once: 32 MB. */
const MAX_SLOTS = 1 << 23

/**
 * Compiles a pattern with the syntax, matches and groups of Go's regexp. One search is linear in
 * input and pattern, but each match starts a new one. Throws a SyntaxError with Go's message.
 */
export function compileRegex(pattern: string): Regex {
  const { node, groups } = parse(pattern)
  const program = compileProgram(node, groups)
  if (program.ops.length * program.slots > MAX_SLOTS) refuse(TOO_LARGE, pattern)
  const finder = createFinder(program)
  return {
    groups,
    test: createTest(program, finder),
    matches: (text, limit, count) =>
      allMatches(finder(text), text, limit, count).map((slots) => submatches(text, slots)),
    replace(text, replacement, limit, count) {
      const found = allMatches(finder(text), text, limit, count)
      if (found.length === 0) return text
      const parts = parseReplacement(replacement, groups)
      let out = ''
      let at = 0
      for (const slots of found) {
        const match = submatches(text, slots)
        out += text.slice(at, slots[0])
        for (const part of parts) out += typeof part === 'string' ? part : (match[part] ?? '')
        at = slots[1] ?? 0
      }
      return out + text.slice(at)
    },
  }
}

type Finder = Backtracker | PikeVm

/** Picks the matcher for an input; each is created on first use. */
function createFinder(program: RegexProgram): (text: string) => Finder {
  let backtracker: Backtracker | undefined
  let pikeVm: PikeVm | undefined
  return (text) => {
    if (fitsBacktracker(program, text)) {
      backtracker ??= new Backtracker(program)
      return backtracker
    }
    pikeVm ??= new PikeVm(program)
    return pikeVm
  }
}

function createTest(program: RegexProgram, finder: (text: string) => Finder): Regex['test'] {
  const { prefix, isLiteral } = program
  if (isLiteral) return (text) => text.includes(prefix)
  let dfa: Dfa | undefined
  let tests = 0
  return (text, count) => {
    // Building a DFA pays off only when it is reused.
    if (tests++ < TESTS_BEFORE_DFA && fitsBacktracker(program, text))
      return finder(text).find(text, 0, count) !== undefined
    dfa ??= new Dfa(program)
    return dfa.test(text, count)
  }
}

/** All matches. As in Go, an empty match directly after another match is skipped. */
function allMatches(
  finder: Finder,
  text: string,
  limit = Number.POSITIVE_INFINITY,
  count?: CountWork,
): Slots[] {
  const found: Slots[] = []
  let end = -1
  for (let from = 0; from <= text.length && found.length < limit;) {
    const slots = finder.find(text, from, count)
    if (slots === undefined) break
    const first = slots[0] ?? 0
    const last = slots[1] ?? 0
    if (first < last || first !== end) found.push(slots)
    end = last
    from = last > from ? last : from + countCodeUnits(runeAt(text, from))
  }
  return found
}

/** The substrings of a match and its groups. */
function submatches(text: string, slots: Slots): (string | undefined)[] {
  const out: (string | undefined)[] = []
  for (let slot = 0; slot < slots.length; slot += 2) {
    const from = slots[slot] ?? -1
    out.push(from < 0 ? undefined : text.slice(from, slots[slot + 1]))
  }
  return out
}

/**
 * Splits a replacement into strings and group numbers (`\0` to `\9`). Throws if it is malformed.
 */
function parseReplacement(replacement: string, groups: number): (string | number)[] {
  const out: (string | number)[] = []
  for (const part of replacement.split(/(\\[\s\S]?)/)) {
    if (!part.startsWith('\\')) out.push(part)
    else if (part === '\\\\') out.push('\\')
    else if (!/\d/.test(part)) {
      throw new Error(
        `invalid replacement string: '${replacement}' \\ must be followed by a digit or \\`,
      )
    } else if (Number(part.slice(1)) > groups) {
      throw new Error(
        `replacement string references group ${part.slice(1)} but regex has only ${groups} group(s)`,
      )
    } else out.push(Number(part.slice(1)))
  }
  return out
}
