import { isCollection, isMap, isScalar, type YAMLMap, type YAMLSeq } from 'yaml'
import type { FieldEdit } from '../edit.ts'
import {
  formatBlock,
  formatFlow,
  formatFlowEntries,
  formatScalar,
  type PlannedFields,
} from './format.ts'
import {
  createInsertion,
  type EditedSource,
  findLastLeaf,
  getStart,
  isBlockScalar,
  type TextSplice,
} from './source.ts'

/** The splices that set fields and create their parents. Paths start at the document's root. */
export function planAssignment(source: EditedSource, edits: readonly FieldEdit[]): TextSplice[] {
  return isMap(source.root) ? [...setBelow(source, source.root, getTree(edits))] : []
}

function getTree(edits: readonly FieldEdit[]): PlannedFields {
  const root: PlannedFields = new Map()
  for (const { path, fix } of edits) {
    if (fix.type !== 'set') continue
    let fields = root
    for (const step of path.slice(0, -1)) {
      const known = fields.get(step)
      const below: PlannedFields = known instanceof Map ? known : new Map()
      fields.set(step, below)
      fields = below
    }
    fields.set(path.at(-1) ?? '', fix.value)
  }
  return root
}

/** Inner additions come first, because they can fall on the same offset as outer ones. */
function* setBelow(
  source: EditedSource,
  parent: YAMLMap | YAMLSeq,
  fields: PlannedFields,
): Generator<TextSplice> {
  const missing: PlannedFields = new Map()
  for (const [step, wanted] of fields) {
    const node = source.child(parent, step)
    if (node === undefined) missing.set(step, wanted)
    else if (!(wanted instanceof Map))
      yield replacement(source, node, formatScalar(wanted, source, source.textOf(node)))
    else if (isCollection(node) && node.items.length > 0) yield* setBelow(source, node, wanted)
    else yield* fillEmpty(source, parent, node, wanted)
  }
  if (missing.size === 0 || !isMap(parent)) return
  if (parent.flow) yield* addToFlow(source, parent, missing)
  else yield addToBlock(source, parent, missing)
}

function replacement(source: EditedSource, node: unknown, text: string): TextSplice {
  const [start, end] = [getStart(node), source.endOf(node)]
  return start < end ? { start, end, text } : createInsertion(end, ` ${text}`)
}

/** `node` is null or `{}`. */
function fillEmpty(
  source: EditedSource,
  parent: YAMLMap | YAMLSeq,
  node: unknown,
  fields: PlannedFields,
): TextSplice[] {
  const [start, end] = [getStart(node), source.endOf(node)]
  if (!isScalar(node) && source.textOf(node).includes('#')) {
    return [createInsertion(start + 1, formatFlowEntries(fields, undefined, source))]
  }
  if (isMap(parent) && !parent.flow && !source.startsLine(start)) {
    const lines = formatBlock(fields, source.alignedWith(parent) + source.unit, source)
    return [
      { start: source.beforeBlanks(start), end, text: '' },
      createInsertion(source.lineEnd(end), lines),
    ]
  }
  const indent = parent.flow ? entryIndent(source, parent) : undefined
  return [replacement(source, node, formatFlow(fields, indent, source))]
}

/** Undefined unless the entries of a flow collection are on lines of their own. */
function entryIndent(source: EditedSource, { items }: YAMLMap | YAMLSeq): string | undefined {
  const start = getStart(items.at(-1))
  return source.startsLine(start) ? source.indentAt(start) : undefined
}

function addToFlow(source: EditedSource, map: YAMLMap, fields: PlannedFields): TextSplice[] {
  const end = source.endOf(map.items.at(-1))
  const indent = entryIndent(source, map)
  const entries = formatFlowEntries(fields, indent, source)
  // To kubectl, a comma right after the colon of an empty value is part of the key.
  const comma = source.text[end - 1] === ':' ? ' ,' : ','
  if (indent === undefined) return [createInsertion(end, `${comma} ${entries}`)]
  const afterComma = source.after(/[ \t]*,/y, end)
  const at = source.after(/[ \t]*#[^\r\n]*/y, afterComma)
  return afterComma > end
    ? [createInsertion(at, `${entries},`)]
    : [createInsertion(end, comma), createInsertion(at, entries)]
}

function addToBlock(source: EditedSource, map: YAMLMap, fields: PlannedFields): TextSplice {
  const indent = source.alignedWith(map)
  const lines = formatBlock(fields, indent, source)
  const end = source.lineEnd(source.endOf(map))
  // A line end after a block scalar that has none would become part of its value.
  if (end === source.text.length && isBlockScalar(findLastLeaf(map))) {
    return createInsertion(getStart(map.items.at(-1)), lines.trimStart() + source.newline + indent)
  }
  // Comments that are indented further belong to the last entry.
  const comments = new RegExp(`(?:(?:\r\n?|\n)${indent} +#[^\r\n]*)*`, 'y')
  return createInsertion(source.after(comments, end), lines)
}
