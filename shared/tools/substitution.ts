import { tokenize } from '../cel/compile/parse/lexer.ts'
import { objectsAt, stringAt } from '../json/fields.ts'

// Files from Git pass through programs that fill in variables. Each has its own escape, which the
// others would leave in the file. So a dollar sign that one of them would take is written as its
// character code, in a language that is read only after them.

/** A dollar sign that Flux takes: that of `${NAME}`, or the first of `$$`. */
export const FLUX_DOLLAR = /\$(?=[${])/g

/** Other envsubst programs also take that of `$NAME`. */
const ENVSUBST_DOLLAR = /\$(?=[${\p{L}\p{N}_])/gu

/** The same in CEL's strings and bytes, and in YAML's double quotes. */
export const DOLLAR_CODE = '\\x24'

/** Returns a CEL expression with the same meaning that no substitution of variables changes. */
export function escapeDollars(source: string): string {
  if (source.search(ENVSUBST_DOLLAR) < 0) return source
  return tokenize(source)
    .map(({ kind, start, end }, at, all) => {
      const comments = source.slice(all[at - 1]?.end ?? 0, start)
      const text = source.slice(start, end)
      const isLiteral = kind === 'string' || kind === 'bytes'
      return comments.replaceAll(ENVSUBST_DOLLAR, '$ ') + (isLiteral ? escapeLiteral(text) : text)
    })
    .join('')
}

/** Escapes the match conditions of a webhook or of a policy's spec, generated or stored. */
export function withEscapedDollars<Part extends { matchConditions?: unknown }>(part: Part): Part {
  if (!Array.isArray(part.matchConditions)) return part
  const matchConditions = objectsAt(part.matchConditions).map((each) => ({
    ...each,
    expression: escapeDollars(stringAt(each, 'expression')),
  }))
  return { ...part, matchConditions }
}

function escapeLiteral(literal: string): string {
  if (literal.search(ENVSUBST_DOLLAR) < 0) return literal
  // A raw literal has no escapes, so it becomes an ordinary one.
  const raw = /^([bB]?)[rR](.*)$/s.exec(literal)
  const ordinary = raw ? `${raw[1]}${raw[2]?.replaceAll('\\', '\\\\')}` : literal
  return ordinary.replaceAll(ENVSUBST_DOLLAR, DOLLAR_CODE)
}
