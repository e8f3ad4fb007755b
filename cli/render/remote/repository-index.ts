import * as z from 'zod'
import { badInput } from '#cli/common/errors.ts'
import { utf8 } from '#shared/bytes.ts'
import { parseJsonObject } from '#shared/registry/json-object.ts'
import { parsePart } from '#shared/yaml/document.ts'
import { once } from './source.ts'

/** Values in an index that is written as JSON: a version has about forty. */
const MAX_INDEX_VALUES = 2_000_000

const ENTRY = z.object({
  version: z.union([z.string(), z.number(), z.bigint()]).transform(String),
  urls: z.tuple([z.string()], z.unknown()),
  digest: z.coerce.string().nullish(),
})
const INDEX = z.object({ entries: z.record(z.string(), z.unknown()) })

export type IndexEntry = z.infer<typeof ENTRY>

/**
 * The `index.yaml` of a Helm repository. A large one has tens of megabytes, so where it is laid out
 * as Helm writes it, only the lines of the charts that are asked for are parsed.
 */
export class RepositoryIndex {
  readonly #text: string
  readonly #name: string
  readonly #sections: ReadonlyMap<string, string> | undefined
  readonly #charts = new Map<string, IndexEntry[]>()
  #whole: ReadonlyMap<string, unknown> | 'unreadable' | undefined

  constructor(bytes: Uint8Array, name: string) {
    this.#text = new TextDecoder().decode(bytes).replaceAll('\r\n', '\n')
    this.#name = name
    this.#sections = cutSections(this.#text)
  }

  /** The versions of a chart. As in Helm, an entry that is not valid is passed over. */
  list(chart: string): IndexEntry[] {
    return once(this.#charts, chart, () => {
      const entries = this.#readSection(chart) ?? this.#readWhole().get(chart)
      return Array.isArray(entries)
        ? entries.flatMap((each) => ENTRY.safeParse(each).data ?? [])
        : []
    })
  }

  /** Undefined if the lines cannot be read by themselves, as with an alias. */
  #readSection(chart: string): unknown[] | undefined {
    if (this.#sections === undefined) return undefined
    const section = this.#sections.get(chart) ?? ''
    const dash = /^ +-(?=\s)/m.exec(section)
    if (dash === null) return section.trim() === '' ? [] : undefined
    // One by one, so that an odd entry does not send thousands to the slower parser.
    const items = section
      .slice(dash.index)
      .split(new RegExp(`\\n(?=${dash[0]}\\s)`))
      .map(parseYaml)
    return items.every(Array.isArray) ? items.flat() : undefined
  }

  #readWhole(): ReadonlyMap<string, unknown> {
    if (this.#whole === undefined) {
      const value = parseJson(this.#text) ?? parseYaml(this.#text.replace(/^--- *\n/m, ''))
      const entries = INDEX.safeParse(value).data?.entries
      this.#whole = entries ? new Map(Object.entries(entries)) : 'unreadable'
    }
    if (this.#whole !== 'unreadable') return this.#whole
    throw badInput(`${this.#name} cannot be read as the index of a Helm repository: check the URL`)
  }
}

/** The lines below each key of `entries`. Undefined for a layout that needs a parser. */
function cutSections(text: string): Map<string, string> | undefined {
  const start = /(?:^|\n)entries: *(?=\n( {1,8})[\w"'])/.exec(text)
  if (start === null) return undefined
  const rest = text.slice(start.index + start[0].length)
  const end = rest.search(/\n[a-zA-Z]/)
  const parts = (end < 0 ? rest : rest.slice(0, end)).split(
    new RegExp(`\\n${start[1]}(?=[^\\s#-])`),
  )
  const sections = new Map<string, string>()
  for (const part of parts.slice(1)) {
    const [key = '', , name] = /^(["']?)(\w[\w ./+-]*)\1:(?: \[\])? *(?:\n|$)/.exec(part) ?? []
    if (name === undefined || sections.has(name)) return undefined
    sections.set(name, part.slice(key.length))
  }
  return sections
}

function parseYaml(written: string): unknown {
  // Descriptions hold Unicode's line breaks, which the parser refuses for the sake of manifests.
  const text = written.replace(/[\x85\u2028\u2029]/g, ' ')
  const parsed = parsePart({ text, line: 1, column: 1, syntax: 'yaml' })
  return 'value' in parsed ? parsed.value : undefined
}

/** `helm repo index --json` writes JSON under the same name. */
function parseJson(text: string): unknown {
  try {
    return parseJsonObject(utf8(text), 'the index', MAX_INDEX_VALUES)
  } catch {
    return undefined
  }
}
