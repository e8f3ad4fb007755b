import { cut } from '#cli/common/wrap.ts'
import { type ObjectDiffLine, objectDiff } from '#shared/apiserver/display/diff.ts'
import type { Simulation } from '#shared/apiserver/types.ts'
import type { Sheet } from './sheet.ts'

const MAX_LINES = 120
const TONES = { ' ': 'dim', '+': 'green', '-': 'red' } as const

/** The object as a diff against the stored one, or against what was sent. */
export function writeObject(sheet: Sheet, { request, result }: Simulation): void {
  const { object, oldObject, verdict } = result
  if (object === null || (verdict !== 'admitted' && !sheet.verbose)) return
  const lines = objectDiff(oldObject ?? request.object ?? null, object)
  const isChanged = lines.some(({ sign }) => sign !== ' ')
  const base = oldObject ? 'the stored one' : 'what was sent'
  sheet.heading(
    verdict === 'admitted' ? 'Final object' : 'Object so far',
    `(${isChanged ? 'compared with' : 'the same as'} ${base})`,
  )
  sheet.some(sheet.verbose ? lines : changesInOutline(lines), MAX_LINES, '  ', ({ sign, text }) => {
    // A digest is worth copying, so an image stays whole.
    const isWhole = sheet.verbose || /^[ -]*image: /.test(text)
    sheet.line('  ', [TONES[sign], `${sign} ${isWhole ? text : cut(text, sheet.columns - 4)}`])
  })
}

/** The changed lines, and the keys and list items that they stand under. */
function changesInOutline(lines: readonly ObjectDiffLine[]): ObjectDiffLine[] {
  let depth = 0
  const kept = lines.toReversed().filter(({ sign, text }) => {
    const indent = text.search(/\S/)
    // The dash of an item stands in the column of its key.
    const own = text.startsWith('- ', indent) ? indent + 1 : indent
    if (sign === ' ' && own >= depth) return false
    depth = own
    return true
  })
  return kept.reverse()
}
