import { objectAt, objectsAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MIB } from '#shared/limits/units.ts'
import { canHide, isBoolean } from '#shared/tools/scan/read/secrets.ts'

/** What the values may add to one build, characters. Further variables stay, and are unknown. */
const MAX_ADDED_CHARS = 16 * MIB

/** Defaults within defaults. Real files have two or three. */
const MAX_DEPTH = 16

/** `$$`, which escapes a dollar sign, `${name}`, the start of `${name:=default}`, or its end. */
const TOKEN = /(\$\$|\$\{[A-Za-z_]\w*(?:\}|:[=-])|\$\{|\})/
const VARIABLE = /^\$\{(\w+)/

const OPTED_OUT = /^ {4}kustomize\.toolkit\.fluxcd\.io\/substitute: disabled$/m

/** Kustomize indents all other text that could look like this line. */
const BEFORE_DOCUMENT = /^(?=---$)/m

/** Matches a value that YAML and messages print unchanged, so that reports can find and mask it. */
const PLAIN_VALUE = /^[\w./+][\w./:@+=-]*(?<!:)$/

/** Matches a line that sets an object's name or namespace, or whose key contains a variable. */
const NAMING = /^ {2}(name|generateName|namespace):|^[ -]*[^\s:]*\$\{[^\s]*:( |$)/

/** The objects of Flux and Argo CD, whose paths, addresses and names the scan prints. */
const OF_CONTROLLER = /^apiVersion: (\w+\.toolkit\.fluxcd|argoproj)\.io\//m

export interface Variable {
  /** Undefined if it is set, but only the cluster can read it. */
  text: string | undefined
  isSecret: boolean
}

/** What the sources of `postBuild.substituteFrom` set. */
export interface Variables {
  values: ReadonlyMap<string, Variable>
  /** True if a source is missing, which may set any other name. */
  hasOthers: boolean
}

export interface Substituted {
  output: string
  /** The values of Secrets that went into it, with the names of their variables. */
  secrets: ReadonlyMap<string, string>
}

/**
 * Fills in the variables whose values are certain. Like Flux, it edits the YAML text, so a value
 * can be a number. The other variables are left for the scan to call unknown.
 */
export function substituteVariables(
  output: string,
  flux?: { changes: JsonObject; variables?: Variables },
): Substituted {
  const secrets = new Map<string, string>()
  const postBuild = objectAt(flux?.changes, 'postBuild')
  const hasOthers = flux?.variables?.hasOthers ?? objectsAt(postBuild, 'substituteFrom').length > 0
  const values = new Map(flux?.variables?.values)
  for (const [name, text] of Object.entries(objectAt(postBuild, 'substitute')))
    values.set(name, { text: typeof text === 'string' ? text : undefined, isSecret: false })
  // Without any variable, Flux does not even fill in defaults.
  if (values.size === 0) return { output, secrets }
  let charsLeft = MAX_ADDED_CHARS

  function getValue(opening: string, fallback: string | undefined, takesSecrets: boolean) {
    const name = VARIABLE.exec(opening)?.[1]
    if (name === undefined || fallback?.includes('\\')) return undefined
    const given = values.get(name)
    if (given === undefined) return hasOthers ? undefined : fallback
    const text = given.text?.replaceAll('\n', '')
    if (text === undefined) return undefined
    if (given.isSecret && text !== '' && !isBoolean(text)) {
      if (!takesSecrets || !canHide(text) || !PLAIN_VALUE.test(text)) return undefined
      secrets.set(text, name)
    }
    charsLeft -= text.length
    return charsLeft < 0 ? undefined : text || (fallback ?? '')
  }

  function substitute(document: string): string {
    if (!document.includes('${') || OPTED_OUT.test(document)) return document
    const takesSecrets = createSecretTest(document)
    const lines = document.split('\n').map((line) => {
      const isTaken = takesSecrets(line)
      return replaceVariables(line, (opening, fallback) => getValue(opening, fallback, isTaken))
    })
    return lines.join('\n')
  }
  return { output: output.split(BEFORE_DOCUMENT).map(substitute).join(''), secrets }
}

/**
 * Returns a test of whether a Secret's value may be substituted into a line. Call it for each line
 * in order. Reports and baselines cannot mask what identifies an object, a field or a source, so no
 * Secret's value may end up there, not even by way of a ConfigMap.
 */
function createSecretTest(document: string): (line: string) => boolean {
  if (/^kind: ConfigMap$/m.test(document)) return () => false
  const isOfController = OF_CONTROLLER.test(document)
  let isInValues = false
  return (line) => {
    if (/^ {0,2}\S/.test(line)) isInValues = line.startsWith('  values:')
    return !NAMING.test(line) && (isInValues || !isOfController)
  }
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
      if (open.length > MAX_DEPTH) open = []
      done.push(token)
    }
  }
  return done.join('')
}
