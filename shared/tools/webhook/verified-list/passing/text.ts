import { type Token, tokenize } from '../../../../cel/compile/parse/lexer.ts'

// These functions generate CEL. Their arguments and results can be used as operands without further
// parentheses. Applied webhooks are compared with this text, so another spelling makes them drift.
// That is why they are not shared with `migrate`, which writes CEL for people to read.

export const TRUE = 'true'
export const FALSE = 'false'

function join(terms: readonly string[], operator: string, neutral: string, decisive: string) {
  const kept = [...new Set(terms)].filter((term) => term !== neutral)
  if (kept.includes(decisive)) return decisive
  return kept.length > 1 ? `(${kept.join(` ${operator} `)})` : (kept[0] ?? neutral)
}

/**
 * Joins terms with `&&`. In CEL, one false term makes it false even if another ends in an error.
 */
export function and(...terms: readonly string[]): string {
  return join(terms, '&&', TRUE, FALSE)
}

/** Joins terms with `||`. In CEL, one true term makes it true even if another ends in an error. */
export function or(...terms: readonly string[]): string {
  return join(terms, '||', FALSE, TRUE)
}

export function not(term: string): string {
  if (term === TRUE || term === FALSE) return term === TRUE ? FALSE : TRUE
  return term.startsWith('!') ? `!(${term})` : `!${term}`
}

/** Gives a value a name, since the API server has no `cel.bind`. The value is always evaluated. */
export function bind(name: string, value: string, body: string): string {
  return `[${value}].all(${name}, ${body})`
}

/** Like `bind`, but leaves the value out if the body does not read it. */
export function bindIfRead(name: string, value: string, body: string): string {
  return reads(body, name) ? bind(name, value, body) : body
}

/** True if the expression has this name, outside of strings. */
export function reads(source: string, name: string): boolean {
  const isName = ({ start, end }: Token) =>
    end - start === name.length && source.startsWith(name, start)
  return source.includes(name) && tokenize(source).some(isName)
}

/** Writes `test ? then : otherwise`, for a test that cannot end in an error. */
export function ifElse(test: string, then: string, otherwise: string): string {
  if (test === TRUE || test === FALSE) return test === TRUE ? then : otherwise
  return otherwise === FALSE ? and(test, then) : `(${test} ? ${then} : ${otherwise})`
}

export function quote(text: string): string {
  return /^[\w ./-]*$/.test(text) ? `'${text}'` : JSON.stringify(text)
}

export function isOneOf(value: string, texts: readonly string[]): string {
  return texts.length === 0 ? FALSE : `(${value} in [${texts.map(quote).join(', ')}])`
}

/** Puts an expression on one line, without its comments. */
export function compact(source: string): string {
  return tokenize(source)
    .map(({ start, end }, at, all) => {
      const hasGap = at > 0 && start > (all[at - 1]?.end ?? 0)
      return `${hasGap ? ' ' : ''}${source.slice(start, end)}`
    })
    .join('')
    .trim()
}
