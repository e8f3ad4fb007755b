import { isDeepStrictEqual } from 'node:util'
import {
  Document,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Pair,
  parseDocument,
  visit,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml'
import { isRecord } from '#shared/json.ts'

/** The option of the `yaml` package that adds merge keys (`<<`) to YAML 1.2. */
export const WITH_MERGES = { merge: true } as const

export function isMergePair({ key }: Pair): boolean {
  return isScalar(key) && typeof key.value === 'symbol'
}

interface Edit {
  start: number
  end: number
  text: string
}

/**
 * Changes as little of a YAML text as it takes to give it the wanted value. It does not know every
 * layout, nor what an anchor shares, so the caller must parse the result and compare.
 */
export function rewriteYaml(text: string, wanted: unknown): string {
  const document = parseDocument(text, WITH_MERGES)
  return applyEdits(text, editInside(text, document.contents, document.toJS(), wanted) ?? [])
}

type Path = readonly (string | number)[]

/** Adds lines of YAML to the end of a block list, at its depth. The caller must parse the result. */
export function appendToList(text: string, path: Path, lines: readonly string[]): string {
  const list = parseDocument(text).getIn(path, true)
  const depth = lines[0]?.search(/\S/) ?? 0
  const spaces = ' '.repeat(getColumn(text, getStart(list)))
  const added = lines.map((line) => `${spaces}${line.slice(depth)}\n`).join('')
  const { end } = getLines(text, getStart(list), getEnd(text, list))
  return applyEdits(text, [insertLines(text, end, added)])
}

/** Writes a member's value as a folded block. The caller must parse the result. */
export function replaceWithBlock(text: string, path: Path, value: string): string {
  const document = parseDocument(text)
  const node = document.getIn(path, true)
  const column = getColumn(text, getStart(document.getIn(path.slice(0, -1), true)))
  const [start, last] = [getStart(node), getEnd(text, node)]
  // Spaces at the end of the line would become part of the block.
  const end = last + text.slice(last).search(/[^ \t]|$/)
  const [, comment = ''] = /^[>|]\S*( +#.*)/.exec(text.slice(start, end)) ?? []
  const block = value.replaceAll(/^/gm, ' '.repeat(column + 2))
  return applyEdits(text, [{ start, end, text: `>-${comment}\n${block}` }])
}

function applyEdits(text: string, edits: readonly Edit[]): string {
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n'
  return edits.reduceRight(
    (out, edit) =>
      out.slice(0, edit.start) + edit.text.replaceAll('\n', lineEnd) + out.slice(edit.end),
    text,
  )
}

/** Edits in the order of the text. Undefined if the node has to be replaced as a whole. */
function editInside(
  text: string,
  node: unknown,
  old: unknown,
  wanted: unknown,
): Edit[] | undefined {
  if (isDeepStrictEqual(old, wanted)) return []
  if (isMap(node) && isRecord(old) && isRecord(wanted) && Object.keys(wanted).length > 0)
    return editMap(text, node, old, wanted)
  if (isSeq(node) && Array.isArray(old) && Array.isArray(wanted) && wanted.length > 0)
    return editList(text, node, old, wanted)
  return undefined
}

function editMap(
  text: string,
  node: YAMLMap,
  old: Record<string, unknown>,
  wanted: Record<string, unknown>,
): Edit[] | undefined {
  const last = node.items.at(-1)
  const losesKeys = Object.keys(old).some((key) => !Object.hasOwn(wanted, key))
  if (last === undefined || (node.flow && losesKeys)) return undefined
  const pairs = node.items.filter((pair) => !isMergePair(pair))
  const getKey = ({ key }: Pair) => String(isScalar(key) ? key.value : key)
  const edits = pairs.flatMap((pair): Edit[] => {
    const key = getKey(pair)
    if (!Object.hasOwn(wanted, key)) return [{ ...getPairLines(text, pair), text: '' }]
    return (
      editInside(text, pair.value, old[key], wanted[key]) ??
      replaceValue(text, pair, wanted[key], node.flow === true)
    )
  })
  const written = new Set(pairs.map(getKey))
  // A value that a merge key brings is changed by a key of the map's own.
  const added = Object.entries(wanted).filter(
    ([key, value]) =>
      !written.has(key) && !(Object.hasOwn(old, key) && isDeepStrictEqual(old[key], value)),
  )
  if (added.length === 0) return edits
  if (node.flow) {
    const fields = formatFlow(Object.fromEntries(added)).slice(2, -2)
    return [...edits, insert(getEnd(text, last.value ?? last.key), `, ${fields}`)]
  }
  const lines = formatBlock(Object.fromEntries(added), getColumn(text, getStart(last.key)))
  return [...edits, insertLines(text, getPairLines(text, last).end, lines)]
}

function replaceValue(
  text: string,
  { key, value }: Pair,
  wanted: unknown,
  isFlow: boolean,
): Edit[] {
  const colon = text.indexOf(':', getEnd(text, key)) + 1
  const end = Math.max(colon, getEnd(text, value))
  const wasFlow = isCollection(value) && value.flow === true && value.items.length > 0
  if (isFlow || wasFlow) return [{ start: colon, end, text: ` ${formatFlow(wanted)}` }]
  const column = getColumn(text, getStart(key))
  const [first = '', ...more] = formatBlock({ key: wanted }, column).split(/(?<=\n)/)
  // A comment behind the old value stays on its line.
  const onLine = { start: colon, end, text: first.slice(first.indexOf(':') + 1, -1) }
  return more.length === 0
    ? [onLine]
    : [onLine, insertLines(text, endLine(text, end), more.join(''))]
}

function editList(
  text: string,
  node: YAMLSeq,
  old: unknown[],
  wanted: unknown[],
): Edit[] | undefined {
  const last = node.items.at(-1)
  if (last === undefined) return undefined
  if (old.length === wanted.length) {
    const inner = node.items.map((item, at) => editInside(text, item, old[at], wanted[at]))
    if (inner.every((edits) => edits !== undefined)) return inner.flat()
  }
  let kept = 0
  const dropped = node.items.filter((_, at) => {
    const stays = isDeepStrictEqual(old[at], wanted[kept])
    if (stays) kept++
    return !stays
  })
  const added = wanted.slice(kept)
  if (node.flow) {
    if (dropped.length > 0) return undefined
    return [insert(getEnd(text, last), `, ${formatFlow(added).slice(1, -1)}`)]
  }
  const column = getColumn(text, getStart(node))
  const getItemLines = (item: unknown) =>
    getLines(text, text.lastIndexOf('-', getStart(item) - 1), getEnd(text, item))
  const edits = dropped.map((item) => ({ ...getItemLines(item), text: '' }))
  if (added.length === 0) return edits
  return [...edits, insertLines(text, getItemLines(last).end, formatBlock(added, column))]
}

function getPairLines(text: string, { key, value }: Pair): { start: number; end: number } {
  return getLines(text, getStart(key), Math.max(getEnd(text, key), getEnd(text, value)))
}

/** The whole lines from one offset to another, with the comments after them that are indented further. */
function getLines(text: string, from: number, to: number): { start: number; end: number } {
  const column = getColumn(text, from)
  const comments = new RegExp(`^(?:(?:[ \\t]*\\r?\\n)* {${column + 1},}#.*(?:\\r?\\n|$))*`)
  const end = endLine(text, to)
  return { start: from - column, end: end + (comments.exec(text.slice(end))?.[0].length ?? 0) }
}

function getStart(node: unknown): number {
  return (isNode(node) && node.range?.[0]) || 0
}

/** Where a node's last value ends. The range of a block collection also takes what follows it. */
function getEnd(text: string, node: unknown): number {
  if (isSeq(node) && !node.flow) return getEnd(text, node.items.at(-1))
  if (isMap(node) && !node.flow) {
    const { key, value } = node.items.at(-1) ?? {}
    return Math.max(getEnd(text, key), getEnd(text, value))
  }
  return text.slice(0, (isNode(node) && node.range?.[1]) || 0).trimEnd().length
}

function getColumn(text: string, at: number): number {
  return at - text.lastIndexOf('\n', at - 1) - 1
}

function endLine(text: string, at: number): number {
  return text.indexOf('\n', at) + 1 || text.length
}

function insert(at: number, text: string): Edit {
  return { start: at, end: at, text }
}

function insertLines(text: string, at: number, lines: string): Edit {
  return insert(at, text[at - 1] === '\n' ? lines : `\n${lines}`)
}

function formatBlock(value: unknown, column: number): string {
  const document = new Document(value, { aliasDuplicateObjects: false })
  visit(document, {
    // Hashes are all quoted, because a few of them would read as numbers.
    Scalar: (_, scalar) => {
      if (/^[0-9a-f]{64}$/.test(String(scalar.value))) scalar.type = 'QUOTE_DOUBLE'
    },
  })
  return document.toString({ lineWidth: 0 }).replace(/^(?=.)/gm, ' '.repeat(column))
}

/** As JSON, since a file in this style may be read as JSON too. */
function formatFlow(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatFlow).join(', ')}]`
  if (!isRecord(value)) return JSON.stringify(value)
  const fields = Object.entries(value).map(
    ([key, field]) => `${JSON.stringify(key)}: ${formatFlow(field)}`,
  )
  return fields.length === 0 ? '{}' : `{ ${fields.join(', ')} }`
}
