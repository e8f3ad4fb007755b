import { isCollection, isMap, isPair, type YAMLMap, type YAMLSeq } from 'yaml'
import { grouped } from '../../../grouped.ts'
import type { FieldSteps } from '../../report.ts'
import type { FieldEdit } from '../edit.ts'
import { createInsertion, type EditedSource, getStart, type TextSplice } from './source.ts'

type Parent = YAMLMap | YAMLSeq

/** White space and comments. */
const GAP = /(?:\s+|#[^\r\n]*)*/y

/** The splices that remove fields but keep their comments. Paths start at the document's root. */
export function planRemoval(source: EditedSource, edits: readonly FieldEdit[]): TextSplice[] {
  const nodeAt = (path: FieldSteps) =>
    path.reduce<unknown>((node, step) => source.child(node, step), source.root)
  const entryAt = (path: FieldSteps) => {
    const parent = nodeAt(path.slice(0, -1))
    return isMap(parent) ? source.pair(parent, path.at(-1) ?? '') : nodeAt(path)
  }
  return [...grouped(edits, ({ path }) => nodeAt(path.slice(0, -1)))].flatMap(([parent, group]) => {
    if (!isCollection(parent)) return []
    const gone = new Set(group.map(({ path }) => entryAt(path)))
    if (parent.flow) return [...removeFromFlow(source, parent, gone)]
    if (gone.size < parent.items.length) return [...removeFromBlock(source, parent, gone)]
    return emptyBlock(source, parent, entryAt(group[0]?.path.slice(0, -1) ?? []))
  })
}

function* removeFromBlock(
  source: EditedSource,
  parent: Parent,
  gone: ReadonlySet<unknown>,
): Generator<TextSplice> {
  // The first entry can share its line with a dash, and the next one then moves up.
  let followsDash = !source.startsLine(getStart(parent))
  let start = getStart(parent)
  for (const entry of parent.items) {
    const end = source.lineEnd(source.endOf(entry))
    if (!gone.has(entry)) followsDash = false
    else if (!followsDash) yield withoutLines(source, start, end)
    else {
      const lineBreak = source.newline + source.alignedWith(parent)
      const text = source
        .commentsIn(start, end)
        .map((comment) => comment + lineBreak)
        .join('')
      yield { start, end: source.after(/\s*/y, end), text }
    }
    start = source.after(GAP, end)
  }
}

/** Without entries it would be null, so it becomes `{}` or `[]`. */
function emptyBlock(source: EditedSource, parent: Parent, holder: unknown): TextSplice[] {
  const empty = isMap(parent) ? '{}' : '[]'
  const [start, end] = [getStart(parent), source.lineEnd(source.endOf(parent))]
  const lines = withoutLines(source, start, end)
  if (!isPair(holder)) return [{ start, end, text: empty + lines.text }]
  const afterKey = source.after(/[ \t]*:(?:[ \t]+[&!]\S+)*/y, source.endOf(holder.key))
  return [createInsertion(afterKey, ` ${empty}`), lines]
}

function* removeFromFlow(
  source: EditedSource,
  parent: Parent,
  gone: ReadonlySet<unknown>,
): Generator<TextSplice> {
  const entries: readonly unknown[] = parent.items
  const commaAfter = (entry: unknown) => {
    const at = source.after(GAP, source.endOf(entry))
    return source.text[at] === ',' ? [{ start: at, end: at + 1, text: '' }] : []
  }
  const lastKept = entries.findLastIndex((entry) => !gone.has(entry))
  if (lastKept >= 0 && commaAfter(entries.at(-1)).length === 0) yield* commaAfter(entries[lastKept])
  for (const [index, entry] of entries.entries()) {
    if (!gone.has(entry)) continue
    yield withoutFlowEntry(source, entry, index > lastKept)
    yield* commaAfter(entry)
  }
}

function withoutFlowEntry(source: EditedSource, entry: unknown, isAtEnd: boolean): TextSplice {
  const [start, end] = [getStart(entry), source.after(/[ \t]*,/y, source.endOf(entry))]
  const next = source.after(/[ \t]*/y, end)
  const startsLine = source.startsLine(start)
  const endsLine = /[#\r\n]/.test(source.text.charAt(next))
  if (startsLine && endsLine) return withoutLines(source, start, source.lineEnd(end))
  const text = source
    .commentsIn(start, end)
    .map((comment) => ` ${comment}${source.newline}${source.alignedWith(entry)}`)
    .join('')
  if (!startsLine && (isAtEnd || endsLine)) return { start: source.beforeBlanks(start), end, text }
  return { start, end: next, text }
}

/** Takes the line end before the lines, as there may be none after them. */
function withoutLines(source: EditedSource, start: number, end: number): TextSplice {
  const lineBreak = source.newline + source.indentAt(start)
  const text = source
    .commentsIn(start, end)
    .map((comment) => lineBreak + comment)
    .join('')
  const lineStart = source.lineStart(start)
  if (lineStart === 0 && text === '') return { start: 0, end: source.after(/\r?\n?/y, end), text }
  return { start: source.beforeNewline(lineStart), end, text }
}
