import { type Library, overload, regexOverload, string } from '../run/implementation.ts'
import type { Regex } from '../types.ts'

const matching = regexOverload(
  'matches',
  [string, string],
  (text: string, pattern: Regex) => pattern.test(text),
  { eager: true },
)

export const stringPredicates: Library = {
  contains_string: overload('contains', [string, string], (text, part) => text.includes(part)),
  ends_with_string: overload('endsWith', [string, string], (text, end) => text.endsWith(end)),
  starts_with_string: overload('startsWith', [string, string], (text, start) =>
    text.startsWith(start),
  ),
  matches: matching,
  matches_string: matching,
}
