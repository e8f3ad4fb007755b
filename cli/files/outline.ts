import { fieldAt } from '#shared/json/fields.ts'
import { tryParseJson } from '#shared/json/try-parse.ts'
import { isJsonObject, type JsonValue } from '#shared/json.ts'

/** The top-level keys of a document, each with its value if that is a single word. */
export type Outline = ReadonlyMap<string, string>

/** Bounds the search for a key on each line. No document starts further to the right. */
const MAX_INDENT_CHARS = 64

const SEPARATOR = /^---(?: +[!&]\S*)*/m
const FIRST_CONTENT = /^( *)(- +)?([^\s#%])/m
const ENTRY = String.raw`["']?([\w-]+)["']? *[:=] *(?:[&!]\S* +)*(?:\r?\n +(?=\S+[ \t\r]*$)(?!\S*:))?["']?([\w./-]*)`

/** Outlines each document without parsing YAML, so that damaged files have an outline too. */
export function* outlineDocuments(text: string): Generator<Outline> {
  const json = /^\s*[[{]/.test(text) ? tryParseJson(text) : undefined
  if (json !== undefined) yield* [json].flat().map(outlineValue)
  else for (const document of text.split(SEPARATOR)) yield* outlineText(document)
}

function outlineValue(value: JsonValue): Outline {
  const keys = isJsonObject(value) ? Object.keys(value) : []
  return new Map(
    keys.map((key) => {
      const field = fieldAt(value, key)
      return [key, typeof field === 'object' ? '' : String(field)]
    }),
  )
}

/** The items of a list count as one document. Between brackets, keys of any depth count. */
function outlineText(document: string): Outline[] {
  const [, indent = '', dash = '', first] = FIRST_CONTENT.exec(document) ?? []
  if (first === undefined) return []
  const start = '{['.includes(first)
    ? String.raw`(?:^|[{,])[ \t]*`
    : `^[-\t ]{0,${Math.min(indent.length + dash.length, MAX_INDENT_CHARS)}}`
  const outline = new Map<string, string>()
  for (const [, key = '', value = ''] of document.matchAll(new RegExp(start + ENTRY, 'gm')))
    if (!outline.has(key)) outline.set(key, value)
  return [outline]
}
