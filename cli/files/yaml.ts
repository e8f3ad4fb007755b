import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
  type YAMLParseError,
} from 'yaml'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { MAX_DOCUMENT_VALUES, MAX_YAML_ALIASES } from '#shared/limits/inputs.ts'
import { MAX_LISTED_ERRORS } from '#shared/limits/review.ts'
import { findLookalikes, lookalikeErrors } from '#shared/yaml/lookalikes.ts'
import { toUnixLines } from '#shared/yaml/parts.ts'
import { readYamlDocuments } from '#shared/yaml/reader.ts'
import { fileReason } from './file-reason.ts'
import { countErrors, readText, type TextFile } from './read.ts'
import { isMergePair, WITH_MERGES } from './yaml-rewrite.ts'

interface YamlSyntaxError {
  offset: number
  message: string
}

const TAB = 'a tab indents this line: use spaces'

/** Replacements for parser messages that are written for programmers. */
const FIXES: { readonly [Code in YAMLParseError['code']]?: string } = {
  DUPLICATE_KEY: 'duplicate key: remove one of them',
  MULTIPLE_DOCS: 'a second document begins here: a config must be a single document',
  TAB_AS_INDENT: TAB,
}

/**
 * The offsets of the tabs that indent lines with syntax errors, one for each line. The parser loses
 * its way at such a tab, so its other errors say nothing.
 */
function indentingTabs(text: string, errors: readonly YAMLParseError[]): number[] {
  const tabs = new Set<number>()
  const indent = / *\t/y
  for (const { pos } of errors.slice(0, MAX_LISTED_ERRORS)) {
    indent.lastIndex = text.lastIndexOf('\n', pos[0]) + 1
    if (indent.test(text)) tabs.add(indent.lastIndex - 1)
  }
  return [...tabs].sort((a, b) => a - b)
}

/** Everything that keeps a document from being read, aliases without an anchor included. */
function yamlErrors(document: Document, text: string): YamlSyntaxError[] {
  const tabs = indentingTabs(text, document.errors)
  if (tabs.length > 0) return tabs.map((offset) => ({ offset, message: TAB }))
  const errors = document.errors.map(({ code, pos, message }) => ({
    offset: pos[0],
    message: FIXES[code] ?? message,
  }))
  if (errors.length > 0) return errors
  visit(document, {
    Alias: (_, alias) => {
      if (isAlias(alias) && alias.resolve(document) === undefined) {
        const message = 'this alias has no anchor before it'
        errors.push({ offset: alias.range?.[0] ?? 0, message })
      }
    },
    Pair: (_, pair) => {
      if (!isMergePair(pair)) return
      const follow = (node: unknown) => (isAlias(node) ? node.resolve(document) : node)
      const value = follow(pair.value)
      const sources = isSeq(value) ? value.items.map(follow) : [value]
      // An alias without an anchor has its own error.
      if (sources.every((each) => each === undefined || isMap(each))) return
      const message = '<< needs a map, such as an alias of one, or a list of maps'
      errors.push({ offset: (isNode(pair.key) && pair.key.range?.[0]) || 0, message })
    },
  })
  return errors
}

/** A parsed YAML file that maps paths to source positions. */
export interface YamlFile extends TextFile {
  document: Document
  /** Look-alike characters such as no-break spaces, each at its `file:line:column`. */
  lookalikes: readonly Diagnostic[]
  /** `file:line:column` of the node at a path such as `clusters[0].name`, or of the closest one above it. */
  locate: (path: string) => string
}

/** A YAML file parsed with comments and positions kept. Throws `CONFIG_INVALID` with the place of every syntax error. */
export async function readYaml(file: string): Promise<YamlFile> {
  return parseYaml(await readText(file, 'CONFIG_INVALID'))
}

/** As `readYaml`, for a text that is at hand. */
export function parseYaml({ file, text }: TextFile): YamlFile {
  const lineCounter = new LineCounter()
  const document = parseDocument(text, { ...WITH_MERGES, lineCounter, prettyErrors: false })
  const at = (offset: number) => {
    const { line, col } = lineCounter.linePos(offset)
    return `${file}:${line}:${col}`
  }
  const placed = ({ offset, message }: YamlSyntaxError) => ({ path: at(offset), message })
  const lookalikes = lookalikeErrors(text, findLookalikes(text)).map(placed)
  const errors = yamlErrors(document, text).map(placed)
  if (errors.length > 0) throw configError(file, lookalikes.length > 0 ? lookalikes : errors)
  try {
    document.toJS({ maxAliasCount: MAX_YAML_ALIASES })
  } catch (thrown) {
    throw new AdmissionError('CONFIG_INVALID', `${file}: ${fileReason(thrown)}`, { cause: thrown })
  }
  return { file, text, document, lookalikes, locate: (where) => at(getOffset(document, where)) }
}

/**
 * Returns the documents of a text that is meant for kubectl or Helm, as those read it: `no` is
 * false, for example. It reports no mistakes, because that program does.
 */
export function parseAsKubectl(text: string): JsonValue[] {
  const options = { maxValues: MAX_DOCUMENT_VALUES, repeats: 'any', isLenient: true } as const
  const documents = [...readYamlDocuments(toUnixLines(text), options)]
  const values = documents.flatMap(({ root }) => (root === undefined ? [] : [root.value]))
  // Callers pass the documents to `JSON.stringify`, which takes no bigint.
  return JSON.parse(stringifyJson(values))
}

/** Adds file positions to an error whose errors are config paths. Other errors pass unchanged. */
export function locateErrors(yaml: YamlFile, thrown: unknown): unknown {
  if (!(thrown instanceof AdmissionError) || thrown.errors.length === 0) return thrown
  const errors = thrown.errors.map((error) => locateDiagnostic(yaml, error))
  // A look-alike character causes the other errors on its line, so those are dropped.
  const lines = new Set(yaml.lookalikes.map(getLine))
  const others = errors.filter((error) => !lines.has(getLine(error)))
  return configError(yaml.file, [...yaml.lookalikes, ...others], thrown)
}

function getLine({ path: place }: Diagnostic): string {
  return place.replace(/:\d+$/, '')
}

/** Converts an error at a document path to one at `file:line:column`. */
export function locateDiagnostic(yaml: YamlFile, { path: where, message }: Diagnostic): Diagnostic {
  return { path: yaml.locate(where), field: where, message }
}

function configError(file: string, errors: readonly Diagnostic[], cause?: unknown): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', `${file}: ${countErrors(errors)}`, {
    errors,
    cause,
  })
}

/** Offset of the node at a path, or of the closest ancestor that exists. */
function getOffset(document: Document, where: string): number {
  const steps = [...where.matchAll(/\[(\d+)\]|\["([^"]*)"\]|([^.[\]]+)/g)].map(
    ([, index, quoted, name]) => (index === undefined ? (quoted ?? name) : Number(index)),
  )
  for (let length = steps.length; length > 0; length--) {
    const node = document.getIn(steps.slice(0, length), true)
    if (isNode(node) && node.range) return node.range[0]
  }
  return document.contents?.range?.[0] ?? 0
}
