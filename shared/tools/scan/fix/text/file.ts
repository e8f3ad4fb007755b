import { grouped } from '../../../grouped.ts'
import { editDocument, type ObjectEdits } from './document.ts'
import { applySplices } from './source.ts'

interface Start {
  offset: number
  line: number
}

/** The text with the edits that are safe. Only the documents that have edits are parsed. */
export function editFile(text: string, targets: readonly ObjectEdits[]): string {
  const starts = documentStarts(text)
  let current = 0
  const documents = grouped(
    [...targets].sort((a, b) => a.line - b.line),
    ({ line }) => {
      while ((starts[current + 1]?.line ?? Number.POSITIVE_INFINITY) <= line) current++
      return current
    },
  )
  const splices = starts.flatMap(({ offset: start, line }, index) => {
    const inside = documents.get(index)?.map((each) => ({ ...each, line: each.line - line + 1 }))
    const end = starts[index + 1]?.offset ?? text.length
    return inside ? { start, end, text: editDocument(text.slice(start, end), inside) } : []
  })
  return applySplices(text, splices)
}

/** At a `---`, after a `...`, or where one JSON object follows another. */
function documentStarts(text: string): Start[] {
  const starts = [{ offset: text.startsWith('\ufeff') ? 1 : 0, line: 1 }]
  let [line, previous] = [0, '']
  for (const { 0: content, index: offset } of text.matchAll(/[^\r\n]*(?:\r\n?|\n|$)/g)) {
    line++
    const followsJson = content.startsWith('{') && previous.endsWith('}')
    if (/^---(\s|$)/.test(content) || previous === '...' || followsJson)
      starts.push({ offset, line })
    previous = content.trimEnd() || previous
  }
  return starts
}
