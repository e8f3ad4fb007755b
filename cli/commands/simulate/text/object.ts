import { diffObjects, type ObjectDiffLine } from '#shared/tools/apiserver/display/diff.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import type { Printer } from '#shared/tools/reports/terminal/printer.ts'
import { truncate } from '#shared/truncate.ts'

const MAX_LINES = 120
const STYLES = { ' ': 'dim', '+': 'green', '-': 'red' } as const

/** The object as a diff against the stored one, or against what was sent. */
export function writeObject(printer: Printer, { request, result }: Simulation): void {
  const { object, oldObject, verdict } = result
  if (object === null || (verdict !== 'admitted' && !printer.isVerbose)) return
  const lines = diffObjects(oldObject ?? request.object ?? null, object)
  const isChanged = lines.some(({ sign }) => sign !== ' ')
  const base = oldObject ? 'the stored one' : 'what was sent'
  printer.heading(
    verdict === 'admitted' ? 'Final object' : 'Object so far',
    `(${isChanged ? 'compared with' : 'the same as'} ${base})`,
  )
  printer.list(
    printer.isVerbose ? lines : keepChangesWithParents(lines),
    MAX_LINES,
    '  ',
    ({ sign, text }) => {
      // Images are never cut, so that their digests can be copied.
      const isWhole = printer.isVerbose || /^[ -]*image: /.test(text)
      printer.line('  ', [
        STYLES[sign],
        `${sign} ${isWhole ? text : truncate(text, printer.columns - 4)}`,
      ])
    },
  )
}

/** Keeps the changed lines, and their parent keys and list items. */
function keepChangesWithParents(lines: readonly ObjectDiffLine[]): ObjectDiffLine[] {
  let depth = 0
  const kept = lines.toReversed().filter(({ sign, text }) => {
    const indent = text.search(/\S/)
    // A list item's dash has the same indentation as its key.
    const own = text.startsWith('- ', indent) ? indent + 1 : indent
    if (sign === ' ' && own >= depth) return false
    depth = own
    return true
  })
  return kept.reverse()
}
