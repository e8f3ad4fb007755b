import { AdmissionError } from './errors.ts'
import { type JsonValue, parseJson } from './json.ts'
import { MAX_LISTED_ERRORS } from './limits/review.ts'
import { appendRest } from './listing.ts'
import { createCutter, toUnixLines } from './yaml/parts.ts'
import { readYamlDocuments } from './yaml/reader.ts'
import type { TextError } from './yaml/syntax.ts'
import type { ReadOptions } from './yaml/values.ts'

/** Values in one YAML document other than a policy, aliases expanded. Objects have far fewer. */
const MAX_YAML_VALUES = 1_000_000

const OPTIONS: ReadOptions = { maxValues: MAX_YAML_VALUES, repeats: 'none', isLenient: true }

/**
 * The documents of a YAML text as the API server gets them from kubectl: YAML 1.1 with Go's rules
 * for plain scalars (`yes` is true, `017` is 15, `1e3` is an int), keys as text, merge keys
 * applied, then JSON. Empty documents are left out. Throws `YAML_INVALID` with `line:column` of
 * every error; a key that occurs twice is one.
 */
export function parseYaml(written: string, options?: Partial<ReadOptions>): JsonValue[] {
  const text = toUnixLines(written)
  const documents = [...readYamlDocuments(text, { ...OPTIONS, ...options })]
  const errors = documents.flatMap((each) => each.errors)
  if (errors.length > 0) throw invalid(text, errors)
  return documents.map(({ root }) => root?.value ?? null).filter((value) => value !== null)
}

/**
 * The documents of a text that is JSON or YAML, detected as kubectl does: what begins with a brace
 * and is JSON is JSON, `1.0` in it a double. Throws `YAML_INVALID`.
 */
export function parseJsonOrYaml(text: string): JsonValue[] {
  if (!/^\s*\{/.test(text)) return parseYaml(text)
  try {
    return [parseJson(text)]
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    // A YAML mapping in braces, or several documents; if it is neither, YAML says where.
    return parseYaml(text)
  }
}

function invalid(text: string, errors: readonly TextError[]): AdmissionError {
  const cut = createCutter({ text, line: 1, column: 1, syntax: 'yaml' })
  const listed = errors
    .toSorted((a, b) => a.offset - b.offset)
    .slice(0, MAX_LISTED_ERRORS)
    .map(({ message, offset }) => {
      const { line, column } = cut(offset, offset)
      return { path: `${line}:${column}`, message }
    })
  const [first] = listed
  const reasons = appendRest([`${first?.path}: ${first?.message}`], errors.length)
  const message = `YAML is not valid at ${reasons.join(', ')}`
  return new AdmissionError('YAML_INVALID', message, { errors: listed })
}
