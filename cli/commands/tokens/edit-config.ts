import { isDeepStrictEqual } from 'node:util'
import {
  type Document,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  parse,
  stringify,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml'
import type { YamlFile } from '#cli/files/yaml.ts'

interface Edit {
  start: number
  end: number
  text: string
}

/**
 * The file's text with a cluster's token hashes replaced and every other byte preserved, including
 * comments, indentation and quoting. If an in-place edit is not possible, the document is
 * reserialised with its comments. Also updates `yaml.document`. `cluster` is the cluster's node, or
 * the name of one to add.
 */
export function replaceHashes(
  yaml: YamlFile,
  cluster: YAMLMap | string,
  hashes: readonly string[],
): string {
  const edits =
    typeof cluster === 'string'
      ? newCluster(yaml, cluster, hashes)
      : newHashes(yaml.text, cluster, hashes)
  const edited = edits && applyEdits(yaml.text, edits.map(withLineEndingsOf(yaml.text)))
  if (typeof cluster === 'string') addCluster(yaml, cluster, hashes)
  else cluster.set('tokens', mergeHashes(yaml, cluster, hashes))
  if (edited !== undefined && parsesTo(edited, yaml.document)) return edited
  const whole = { start: 0, end: 0, text: yaml.document.toString({ lineWidth: 0 }) }
  return withLineEndingsOf(yaml.text)(whole).text
}

function parsesTo(text: string, document: Document): boolean {
  try {
    return isDeepStrictEqual(parse(text), document.toJS())
  } catch {
    // The edit broke the YAML; the caller falls back to reserialising.
    return false
  }
}

/** Converts an edit's line endings to those of `text`. */
function withLineEndingsOf(text: string): (edit: Edit) => Edit {
  const isWindows = text.includes('\r\n')
  return (edit) => (isWindows ? { ...edit, text: edit.text.replaceAll('\n', '\r\n') } : edit)
}

/** Edits that set a cluster's `tokens` to exactly these hashes, creating the list if needed. */
function newHashes(text: string, cluster: YAMLMap, hashes: readonly string[]): Edit[] | undefined {
  const list = cluster.get('tokens', true)
  if (!isSeq(list) || !list.range) return firstHashes(text, cluster, hashes)
  const [start, end] = list.range
  if (list.flow) return [{ start, end, text: formatFlow(hashes) }]
  const current = getValues(list)
  const lines = list.items.map((item) => getLine(text, item))
  const [first] = lines
  const last = lines.at(-1)
  if (first === undefined || last === undefined) return undefined
  const indent = text.slice(first.start, text.indexOf('-', first.start))
  const added = hashes.filter((hash) => !current.includes(hash))
  return [
    ...lines
      .filter((_, index) => !hashes.includes(current[index] ?? ''))
      .map((line) => ({ ...line, text: '' })),
    insertion(last.end, formatBlock(indent, added)),
  ]
}

/** The edit that creates the list, under an empty `tokens` key or after the cluster's name. */
function firstHashes(
  text: string,
  cluster: YAMLMap,
  hashes: readonly string[],
): Edit[] | undefined {
  const last = cluster.items.at(-1)
  if (cluster.flow) return last && [insertion(getEnd(last), `, "tokens": ${formatFlow(hashes)}`)]
  const own = getPair(cluster, 'tokens')
  const name = getPair(cluster, 'name')
  const at = own ?? name
  if (at === undefined || !isNode(at.key) || !at.key.range) return undefined
  const { start, end } = getLine(text, at.key)
  const indent = ' '.repeat(at.key.range[0] - start)
  const key = own === undefined ? `${indent}tokens:\n` : ''
  return [insertion(end, `${key}${formatBlock(`${indent}  `, hashes)}`)]
}

/** The edit that appends a cluster, creating the `clusters` list if needed. */
function newCluster(yaml: YamlFile, name: string, hashes: readonly string[]): Edit[] | undefined {
  const { text, document } = yaml
  const clusters = document.get('clusters')
  if (!isSeq(clusters) || !clusters.range) return firstCluster(yaml, name, hashes)
  const [first] = clusters.items
  const last = clusters.items.at(-1)
  if (clusters.flow) {
    const cluster = `{ "name": ${JSON.stringify(name)}, "tokens": ${formatFlow(hashes)} }`
    const [start, end] = clusters.range
    if (last === undefined) return [{ start, end, text: `[${cluster}]` }]
    return [insertion(isNode(last) ? (last.range?.[1] ?? end) : end, `, ${cluster}`)]
  }
  if (first === undefined || last === undefined) return undefined
  const { start } = getLine(text, first)
  const indent = text.slice(start, text.indexOf('-', start))
  const at = endOfItem(text, getLine(text, last).end, indent.length)
  return [insertion(at, `${breakBefore(text, at)}${formatCluster(indent, name, hashes)}`)]
}

function firstCluster(
  { text, document }: YamlFile,
  name: string,
  hashes: readonly string[],
): Edit[] | undefined {
  const root = document.contents
  if (!isMap(root) || root.flow) return undefined
  const cluster = formatCluster('  ', name, hashes)
  const own = getPair(root, 'clusters')
  const at = own === undefined ? text.length : getLine(text, own.key).end
  const key = own === undefined ? 'clusters:\n' : ''
  return [insertion(at, `${breakBefore(text, at)}${key}${cluster}`)]
}

function insertion(at: number, text: string): Edit {
  return { start: at, end: at, text }
}

function breakBefore(text: string, at: number): string {
  return at === 0 || text.slice(0, at).endsWith('\n') ? '' : '\n'
}

function getPair(map: YAMLMap, name: string): Pair | undefined {
  return map.items.find(({ key }) => isScalar(key) && key.value === name)
}

/** The end offset of a pair in a flow map. */
function getEnd({ key, value }: Pair): number {
  return [value, key].flatMap((node) => (isNode(node) && node.range ? [node.range[1]] : []))[0] ?? 0
}

function formatCluster(indent: string, name: string, hashes: readonly string[]): string {
  const head = `${indent}- name: ${stringify(name).trim()}\n${indent}  tokens:\n`
  return `${head}${formatBlock(`${indent}    `, hashes)}`
}

function formatBlock(indent: string, hashes: readonly string[]): string {
  return hashes.map((hash) => `${indent}- ${quoted(hash)}\n`).join('')
}

function formatFlow(hashes: readonly string[]): string {
  return `[${hashes.map(quoted).join(', ')}]`
}

/** The end of an item whose value ends at `end`: comments that are indented like its content belong to it. */
function endOfItem(text: string, end: number, dashIndent: number): number {
  let at = end
  for (let line = end; line < text.length; ) {
    const next = text.indexOf('\n', line) + 1 || text.length
    const [, spaces = '', rest = ''] = /^( *)(.*)$/m.exec(text.slice(line, next)) ?? []
    if (rest !== '' && !(rest.startsWith('#') && spaces.length > dashIndent)) break
    if (rest !== '') at = next
    line = next
  }
  return at
}

/** The range of the whole lines that a node spans, including the last line break. */
function getLine(text: string, node: unknown): { start: number; end: number } {
  const [from = 0, to = 0] = (isNode(node) && node.range) || []
  // A block collection's range reaches to the next token, so the white space behind it is not its own.
  const last = text.slice(0, to).trimEnd().length
  const newline = text.indexOf('\n', last)
  return {
    start: text.lastIndexOf('\n', from - 1) + 1,
    end: newline < 0 ? text.length : newline + 1,
  }
}

function applyEdits(text: string, edits: readonly Edit[]): string {
  const fromTheEnd = edits.toSorted((a, b) => b.start - a.start)
  return fromTheEnd.reduce(
    (out, edit) => out.slice(0, edit.start) + edit.text + out.slice(edit.end),
    text,
  )
}

function quoted(hash: string): string {
  return `"${hash}"`
}

function getValues(list: YAMLSeq): string[] {
  // toJSON of a sequence is an array.
  return (list.toJSON() as unknown[]).map(String)
}

function addCluster({ document }: YamlFile, name: string, hashes: readonly string[]): void {
  const cluster = document.createNode({ name, tokens: hashes })
  const clusters = document.get('clusters')
  if (isSeq(clusters)) clusters.add(cluster)
  else document.set('clusters', document.createNode([cluster]))
}

/** The list of a cluster with these values; the nodes (and comments) of those that stay are kept. */
function mergeHashes({ document }: YamlFile, cluster: YAMLMap, hashes: readonly string[]): Node {
  const list = cluster.get('tokens')
  if (!isSeq(list)) return document.createNode(hashes)
  const current = getValues(list)
  list.items = list.items.filter((_, index) => hashes.includes(current[index] ?? ''))
  for (const hash of hashes) if (!current.includes(hash)) list.add(hash)
  return list
}
