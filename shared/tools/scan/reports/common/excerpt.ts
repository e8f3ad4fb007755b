import { printable } from '../../../../text.ts'
import { hideTokens } from '../../../../url-credentials.ts'
import type { NonEmpty } from '../../../grouped.ts'
import type { ScanFile } from '../../input.ts'
import { listSources } from '../../rendered.ts'
import type { FieldSteps, ScanFinding, ScannedObject } from '../../report.ts'

/** Fields below which people put credentials, under any key. */
const FREE_FORM =
  /^(annotations|args|command|values?)$|^(string|binary|encrypted)?data$|env(s|vars|ironment)?$|headers$/i
const CREDENTIAL =
  /secret|passw|passphrase|pwd|token|credential|sensitive|bearer|(api|access|private|license)[-_ ]?key/i
const CREDENTIAL_KEY = /(key|pass|auth|authorization|dsn|connectionstring)$/i
/** Matches a URL with credentials or a query, a PEM block, or a JWT. */
const CREDENTIAL_VALUE = /:\/\/[^\s@?]{0,500}[@?]|-----BEGIN|\beyJ/
const IDENTIFIERS: ReadonlySet<string> = new Set([
  'apiVersion',
  'kind',
  'name',
  'namespace',
  'image',
  'type',
  'path',
  'mountPath',
])

/** The marked part of an excerpt, and what precedes it, characters each: JSON may be one line. */
const MAX_EXCERPT_CHARS = 100

/** Enclosing keys above an excerpt: enough to reach a container's name from its securityContext. */
const MAX_EXCERPT_PARENTS = 2

/** How many lines are searched for those keys, which keeps a long list of failing items linear. */
const MAX_PARENT_DISTANCE = 100

/**
 * A line around a finding's region, ready to print. Besides the region it has only keys and the
 * names of list items, since any neighbouring value or comment could be a credential.
 */
export interface SourceExcerpt {
  parents: { line: number; text: string }[]
  line: number
  before: string
  marked: string
  after: string
}

const HIDDEN = '<hidden>'
const ONLY_KEYS = /^[ \t{[-]*("?\w[\w./-]*"?:[ \t{[]+)*$/
const ONLY_PUNCTUATION = /^[ \t:,{}[\]|>+-]*/
const KEY = /^(?:"([^"]*)"\s*:\s*|'([^']*)'\s*:\s*|([\w./-]+)\s*:(?:\s+|$))/
const PARENT =
  /^[ \t]*(?:(?:- +)?"?\w[\w./-]*"?:(?: *[{[])?|- +name: ["']?[\w.-]+["']?)(?=\s*$|\s+#)/

/** Cuts excerpts from files. It caches the lines of one file, so call it file by file. */
export class Excerpts {
  readonly #texts = new Map<string, string>()
  #file: string | undefined
  #lines: readonly string[] = []

  constructor(files: readonly ScanFile[]) {
    // If two files have the same name, an excerpt from the wrong one could reveal anything.
    for (const { name, text } of listSources(files))
      this.#texts.set(name, (this.#texts.get(name) ?? text) === text ? text : '')
  }

  /** For all findings of an object at one place. Undefined if the files do not have that place. */
  of(object: ScannedObject, findings: NonEmpty<ScanFinding>): SourceExcerpt | undefined {
    const { file, line, column, endColumn } = findings[0].place
    const lines = this.#linesOf(file)
    const text = lines[line - 1] ?? ''
    const region = text.slice(column - 1, endColumn - 1)
    if (region === '') return undefined
    const lead = text.slice(0, column - 1)
    const rest = text.slice(endColumn - 1, endColumn + MAX_EXCERPT_CHARS)
    const isWhole = lead.length <= MAX_EXCERPT_CHARS && ONLY_KEYS.test(lead)
    const isKeyAlone = rest.startsWith(':')
    return {
      parents: isWhole ? getParents(lines, line) : [],
      line,
      before: isWhole ? spaced(lead) : '… ',
      marked: printable(
        isKeyAlone ? region : maskText(region, object, findings),
        MAX_EXCERPT_CHARS,
      ),
      after: getPunctuation(rest),
    }
  }

  #linesOf(file: string): readonly string[] {
    if (file !== this.#file) {
      const text = (this.#texts.get(file) ?? '').replace(/^\ufeff/, '')
      this.#lines = text.split(text.includes('\r') ? /\r\n?|\n/ : '\n')
      this.#file = file
    }
    return this.#lines
  }
}

function maskText(region: string, object: ScannedObject, findings: readonly ScanFinding[]): string {
  const match = KEY.exec(region)
  const lead = match?.[0] ?? ''
  const key = match?.[1] ?? match?.[2] ?? match?.[3] ?? ''
  const value = region.slice(lead.length)
  if (/^[{}[\]-]{0,2}$/.test(value)) return region
  // A collection in flow style holds fields that no finding is about.
  if (/^[{[]/.test(value)) return `${lead}${value[0]} …`
  return isConfidential({ key, value }, object, findings) ? lead + HIDDEN : region
}

function getPunctuation(rest: string): string {
  if (rest === '' || rest === ':') return rest
  const kept = ONLY_PUNCTUATION.exec(rest)?.[0] ?? ''
  const isCut = kept.length < rest.length && rest[kept.length] !== '#'
  return spaced(kept.trimEnd()) + (isCut ? ' …' : '')
}

/** The nearest lines that enclose this one, by their indentation. */
function getParents(lines: readonly string[], line: number): SourceExcerpt['parents'] {
  const parents: SourceExcerpt['parents'] = []
  const first = Math.max(1, line - MAX_PARENT_DISTANCE)
  let depth = getDepth(lines[line - 1] ?? '')
  for (let at = line - 1; at >= first && depth > 0 && parents.length < MAX_EXCERPT_PARENTS; at--) {
    const text = lines[at - 1] ?? ''
    const own = getDepth(text)
    if (own >= depth) continue
    if (text.startsWith('---')) break
    depth = own
    const key = text.length <= MAX_EXCERPT_CHARS && PARENT.exec(text)?.[0]
    if (key) parents.unshift({ line: at, text: spaced(key) })
  }
  return parents
}

/** A list may be indented no further than its key, so a dash counts as half a step. */
function getDepth(text: string): number {
  const indent = text.length - text.trimStart().length
  if (indent === text.length || text[indent] === '#') return Number.POSITIVE_INFINITY
  return text[indent] === '-' ? indent + 0.5 : indent
}

/** With tabs, the marks would not line up. */
function spaced(text: string): string {
  return text.includes('\t') ? text.replaceAll('\t', '  ') : text
}

/**
 * True if the value that these findings point at could be a credential. Reports end up in CI logs
 * and pull requests, so a suspicion is enough. `key` is empty for an item of a list.
 */
function isConfidential(
  { key, value }: { key: string; value: string },
  object: ScannedObject,
  findings: readonly ScanFinding[],
): boolean {
  if (CREDENTIAL_VALUE.test(value) || hideTokens(value) !== value) return true
  // The whole object is marked by its kind.
  if (key === 'kind' && value === object.kind) return false
  // A list item is marked by its first member, which is mostly its name.
  if (key === 'name' && findings.every(isInList)) return false
  return findings.some(({ fields, policy, message }) => {
    const path = fields[0]?.path ?? []
    if (FREE_FORM.test(key) || hasStep(path, FREE_FORM)) return true
    if (IDENTIFIERS.has(key) || value === 'true' || value === 'false') return false
    return (
      CREDENTIAL_KEY.test(key) ||
      CREDENTIAL.test([object.kind, key, ...path, policy, message].join())
    )
  })
}

function isInList({ fields }: ScanFinding): boolean {
  return fields[0]?.path.some((step) => typeof step === 'number') === true
}

function hasStep(path: FieldSteps, pattern: RegExp): boolean {
  return path.some((step) => typeof step === 'string' && pattern.test(step))
}
