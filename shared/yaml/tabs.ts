import type { YAMLError } from 'yaml'
import { MAX_LISTED_ERRORS } from '../limits/review.ts'

/**
 * The offsets of the tabs that indent lines with syntax errors, one for each line. The parser loses
 * its way at such a tab, so its other errors say nothing.
 */
export function indentingTabs(text: string, errors: readonly YAMLError[]): number[] {
  const tabs = new Set<number>()
  const indent = / *\t/y
  for (const { pos } of errors.slice(0, MAX_LISTED_ERRORS)) {
    indent.lastIndex = text.lastIndexOf('\n', pos[0]) + 1
    if (indent.test(text)) tabs.add(indent.lastIndex - 1)
  }
  return [...tabs].sort((a, b) => a - b)
}
