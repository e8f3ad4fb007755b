import { fieldAt, objectAt, objectsAt } from '#shared/json/fields.ts'
import type { JsonValue } from '#shared/json.ts'
import { MIB } from '#shared/limits/units.ts'

/** What the values may add to one build, characters. Further variables stay, and are unknown. */
const MAX_ADDED_CHARS = 16 * MIB

/** Defaults within defaults. Real files have two or three. */
const MAX_DEPTH = 16

/** `$$`, which escapes a dollar sign, `${name}`, the start of `${name:=default}`, or its end. */
const TOKEN = /(\$\$|\$\{[A-Za-z_]\w*(?:\}|:[=-])|\$\{|[}\n])/
const VARIABLE = /^\$\{(\w+)/

const OPTED_OUT = /^ {4}kustomize\.toolkit\.fluxcd\.io\/substitute: disabled$/m

/** Kustomize indents all other text that could look like this line. */
const BEFORE_DOCUMENT = /^(?=---$)/m

/**
 * Fills in the variables whose values `postBuild.substitute` makes certain. Like Flux, it edits the
 * YAML text, so a value can be a number. The other variables are left for the scan to call unknown.
 */
export function substituteVariables(output: string, postBuild: JsonValue | undefined): string {
  const values = objectAt(postBuild, 'substitute')
  if (Object.keys(values).length === 0) return output
  const hasOthers = objectsAt(postBuild, 'substituteFrom').length > 0
  let charsLeft = MAX_ADDED_CHARS

  function getValue(opening: string, fallback?: string): string | undefined {
    const name = VARIABLE.exec(opening)?.[1]
    if (name === undefined || fallback?.includes('\\')) return undefined
    const given = fieldAt(values, name)
    if (given === undefined) return hasOthers ? undefined : fallback
    if (typeof given !== 'string') return undefined
    charsLeft -= given.length
    return charsLeft < 0 ? undefined : given.replaceAll('\n', '') || (fallback ?? '')
  }
  return output
    .split(BEFORE_DOCUMENT)
    .map((text) => (OPTED_OUT.test(text) ? text : replaceVariables(text, getValue)))
    .join('')
}

/** A default can hold variables, so the innermost come first. One without a value stays. */
function replaceVariables(
  text: string,
  getValue: (opening: string, fallback?: string) => string | undefined,
): string {
  const done: string[] = []
  let open: number[] = []
  for (const token of text.split(TOKEN)) {
    const start = token === '}' ? open.pop() : undefined
    if (start !== undefined) {
      const [opening = '', ...rest] = done.splice(start)
      done.push(getValue(opening, rest.join('')) ?? `${opening}${rest.join('')}}`)
    } else if (token.startsWith('${') && token.endsWith('}')) done.push(getValue(token) ?? token)
    else {
      if (token.startsWith('${')) open.push(done.length)
      if (token === '\n' || open.length > MAX_DEPTH) open = []
      done.push(token)
    }
  }
  return done.join('')
}
