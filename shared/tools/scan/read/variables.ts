import { stringAt } from '../../../json/fields.ts'
import { isRecord, type JsonObject } from '../../../json.ts'
import { formatPath, type Path } from '../../../policy/document/shape.ts'
import { isSubstituted } from './flux.ts'

// GitOps tools fill in variables before a cluster sees a policy. Countersign rewrites no policy, so
// a policy with a variable would match nothing. This file finds those variables.

export interface Variable {
  tool: 'Flux' | 'envsubst' | 'Helm'
  /** As it is written, such as `${REGISTRY}`. */
  text: string
  path: Path
  /** Where it starts in its string. Absent if it is in a key. */
  offset?: number
  /** No image name has a `$` or a brace, so in a glob it is never meant literally. */
  isGlob: boolean
  /** The names of all variables in its field that envsubst can fill in. */
  names: string[]
}

/** Matches every text that has a variable of Flux or envsubst, or a placeholder of Helm. */
export const MAY_HAVE_VARIABLE = /\$[{A-Za-z_]|\{\{/

/** Also matches the escaped form `$${NAME}`, which Flux rewrites too. */
export const FLUX_VARIABLE = /\$?\$\{#?[A-Za-z_][^}\n]{0,100}\}?/
const ENVSUBST = /\$[A-Za-z_]\w*/
/** What only envsubst fills in, if a policy opts out of Flux's substitution. */
const BRACED = /\$\{[A-Za-z_]\w*\}/
/** `{{a,b},c}` is a valid glob, but has neither spaces nor a name that starts with a dot. */
const HELM = /\{\{(?:[^{}]*\s[^{}]*|[.$][^{},]*)\}\}/
/** Outside a glob, only the objects that Helm gives to a template tell it from other text. */
const HELM_OBJECT = /\{\{(?=[^{}]*?(?<!\w)\.(?:Values|Release|Chart)\.)[^{}]*\}\}/

/** Elsewhere, `$NAME` and `{{ }}` are ordinary text of messages and regular expressions. */
const GLOB_FIELD = /^spec\.(matchImageReferences\[\d+\]\.glob|images\[\d+\])$/

/** The labels and annotations that change a verdict. */
const READ_KEY = /^(countersign\.dev|polex\.kyverno\.io|pod-policies\.kyverno\.io)\//

const OPT_OUT = 'kustomize.toolkit.fluxcd.io/substitute: disabled'

/** Lists the first variable of each field that affects a verdict. */
export function listVariables(object: JsonObject): Variable[] {
  const hasFlux = isSubstituted(object)
  function find(text: string, at: Path, isKey: boolean): Variable[] {
    const isGlob = !isKey && GLOB_FIELD.test(formatPath(at))
    const forms = [
      ...(isGlob ? [['Helm', HELM] as const] : []),
      ...(hasFlux ? [['Helm', HELM_OBJECT] as const] : []),
      ...(isGlob ? [['envsubst', ENVSUBST] as const] : []),
      ...(isGlob && !hasFlux ? [['envsubst', BRACED] as const] : []),
      ...(isGlob || hasFlux ? [['Flux', FLUX_VARIABLE] as const] : []),
    ]
    for (const [tool, pattern] of forms) {
      const found = pattern.exec(text)
      if (found)
        return [
          {
            tool,
            text: found[0],
            path: at,
            isGlob,
            names: listNames(text, isGlob),
            ...(!isKey && { offset: found.index }),
          },
        ]
    }
    return []
  }
  function search(value: unknown, at: Path): Variable[] {
    if (typeof value === 'string') return find(value, at, false)
    if (Array.isArray(value)) return value.flatMap((each, index) => search(each, [...at, index]))
    return Object.entries(isRecord(value) ? value : {})
      .filter(([key]) => affectsVerdict(at, key))
      .flatMap(([key, each]) => [...find(key, [...at, key], true), ...search(each, [...at, key])])
  }
  return search(object, [])
}

function listNames(text: string, isGlob: boolean): string[] {
  return (isGlob ? [BRACED, ENVSUBST] : [BRACED])
    .flatMap((pattern) => text.match(new RegExp(pattern, 'g')) ?? [])
    .map((each) => each.replace(/\W/g, ''))
}

function affectsVerdict([first, second]: Path, key: string): boolean {
  if (first === undefined) return key === 'metadata' || key === 'spec'
  if (first !== 'metadata') return true
  return second === undefined
    ? /^(name|namespace|labels|annotations)$/.test(key)
    : READ_KEY.test(key)
}

export function describeVariable({ tool, text }: Variable): string {
  const what = tool === 'Helm' ? "Helm's placeholder" : `the ${tool} variable`
  return `has ${what} ${text}, which Countersign does not fill in`
}

/** Empty if none of the variables can be meant literally. */
export function adviseOptOut(variables: readonly Variable[]): string {
  const literal = variables.filter(({ isGlob }) => !isGlob)
  if (literal.length === 0) return ''
  const isEscaped = literal.some(({ text }) => text.startsWith('$$'))
  return `. If the text is meant literally, ${isEscaped ? 'write it with one $ and ' : ''}add the annotation ${OPT_OUT}`
}

/** True for an object that was exported from a cluster, whose variables are filled in already. */
export function isExported(object: JsonObject): boolean {
  return stringAt(object, 'metadata', 'uid') !== ''
}
