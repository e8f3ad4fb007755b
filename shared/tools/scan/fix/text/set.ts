import { isCollection, isMap, isScalar, type YAMLMap, type YAMLSeq } from 'yaml'
import { escapeCharacter } from '../../../../text.ts'
import { isPlainString } from '../../../../yaml/scalars.ts'
import type { FieldEdit } from '../edit.ts'
import {
  createInsertion,
  type EditedSource,
  findLastLeaf,
  getStart,
  isBlockScalar,
  type TextSplice,
} from './source.ts'

type Value = string | number | boolean

/** The values to set below one node. */
type PlannedFields = Map<string | number, PlannedFields | Value>

const UNPRINTABLE = /[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff\ufffe\uffff]/gu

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

/** A scalar that is safe in block and flow style. `replaced` is the text whose quotes it takes over. */
function formatScalar(value: Value, { isJson }: EditedSource, replaced = ''): string {
  if (typeof value !== 'string') return String(value)
  if (replaced.startsWith("'") && value.search(UNPRINTABLE) < 0)
    return `'${value.replaceAll("'", "''")}'`
  if (!isJson && !replaced.startsWith('"') && isPlain(value)) return value
  return JSON.stringify(value).replace(UNPRINTABLE, escapeCharacter)
}

function isPlain(text: string): boolean {
  // Other YAML readers take `2027-01-31` for a date, and `12:30` or a long `0x…` for a number.
  if (!/^[\w/][\w./:@+-]*$/.test(text) || /^\d+[-:]\d|^0[box][\da-f_]+$|:$/i.test(text))
    return false
  return isPlainString(text)
}

/** Block style, with a line end before each line. */
function formatBlock(fields: PlannedFields, indent: string, source: EditedSource): string {
  const entries = [...fields].map(([key, value]) => {
    const rest =
      value instanceof Map
        ? formatBlock(value, indent + source.unit, source)
        : ` ${formatScalar(value, source)}`
    return `${source.newline}${indent}${formatScalar(key, source)}:${rest}`
  })
  return entries.join('')
}

/** The entries of a flow mapping: each on a new line, or all on one if `indent` is undefined. */
function formatFlowEntries(
  fields: PlannedFields,
  indent: string | undefined,
  source: EditedSource,
): string {
  const lead = indent === undefined ? '' : source.newline + indent
  const entries = [...fields].map(([key, value]) => {
    const rest =
      value instanceof Map ? formatFlow(value, indent, source) : formatScalar(value, source)
    return `${lead}${formatScalar(key, source)}: ${rest}`
  })
  return entries.join(lead === '' ? ', ' : ',')
}

/** A flow mapping that opens on a line with this indentation. */
function formatFlow(
  fields: PlannedFields,
  indent: string | undefined,
  source: EditedSource,
): string {
  if (indent === undefined) return `{${formatFlowEntries(fields, undefined, source)}}`
  return `{${formatFlowEntries(fields, indent + source.unit, source)}${source.newline}${indent}}`
}
