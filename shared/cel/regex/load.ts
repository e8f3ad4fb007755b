import type { Regex, RegexEngine } from '../types.ts'

/** Loads the RE2 engine on demand: not every policy needs it. */
export async function loadRegex(): Promise<RegexEngine> {
  const { compileRegex } = await import('./engine.ts')

  // Cache the last pattern: it usually recurs, from check to plan or from one loop element to the
  // next.
  let last: { pattern: string; regex: Regex } | undefined

  return {
    compile(pattern): Regex {
      if (last?.pattern !== pattern) last = { pattern, regex: compileRegex(pattern) }
      return last.regex
    },
  }
}
