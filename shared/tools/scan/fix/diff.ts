import { FILE_HEADERS_ONLY, formatPatch, type StructuredPatch, structuredPatch } from 'diff'

/** Added and removed lines in the diff of one file. The work is quadratic in them, so past that the diff replaces the whole file. */
export const MAX_DIFF_EDITS = 4000

const CONTEXT_LINES = 3

/** In a file with a Secret, the context is one line, which `git apply` needs. It ends at a `---`. */
const HAS_SECRET = /\bkind["']?: *["']?Secret\b/

/** A patch for `git apply` or `patch -p1`. Empty if the texts are equal. */
export function formatUnifiedDiff(name: string, before: string, after: string): string {
  if (before === after) return ''
  const path = name.replace(/^(\.?\/)+/, '')
  const [oldName, newName] = [`a/${path}`, `b/${path}`]
  const context = HAS_SECRET.test(before) ? 1 : CONTEXT_LINES
  const options = { context, maxEditLength: MAX_DIFF_EDITS }
  const patch =
    structuredPatch(oldName, newName, before, after, undefined, undefined, options) ??
    replaceWholeFile(oldName, newName, before, after)
  // `patch` reads a name with spaces only if a tab ends it, as git writes it.
  return formatPatch(patch, FILE_HEADERS_ONLY).replace(/^(--- a.* .*)\n(.*)/, '$1\t\n$2\t')
}

/** One hunk that removes every old line and adds every new one, which takes linear time. */
function replaceWholeFile(
  oldName: string,
  newName: string,
  before: string,
  after: string,
): StructuredPatch {
  const patch = structuredPatch(oldName, newName, before, '')
  const [removed] = patch.hunks
  const [added] = structuredPatch(oldName, newName, '', after).hunks
  const hunk = {
    oldStart: 1,
    oldLines: removed?.oldLines ?? 0,
    newStart: 1,
    newLines: added?.newLines ?? 0,
    lines: [...(removed?.lines ?? []), ...(added?.lines ?? [])],
  }
  return { ...patch, hunks: [hunk] }
}
