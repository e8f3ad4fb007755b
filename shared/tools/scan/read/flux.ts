import { fieldAt, getName, objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import { type JsonObject, type JsonValue, stringifyJson } from '../../../json.ts'
import type { ScanFile } from '../input.ts'
import type { FieldSteps } from '../report.ts'
import { listManifests } from './manifests.ts'

const GROUP = 'kustomize.toolkit.fluxcd.io'

/** The start of `${name}` or `${name:=default}`, or `$$`, which escapes a dollar sign. */
const VARIABLE = /\$\$|\$\{#?([A-Za-z_]\w*)/g

/** The option that gives a shell its script: `-c`, `-ec`. */
const SCRIPT_OPTION = /^-[eilux]*c[eux]*$/

/** What Flux substitutes in the scanned files. */
export interface FluxSubstitution {
  /** The variables that the files define. The cluster may define more. */
  defined: ReadonlySet<string>
}

/** Undefined unless a Flux Kustomization among the files substitutes variables. */
export function findSubstitution(files: readonly ScanFile[]): FluxSubstitution | undefined {
  const mentioning = files.filter(({ text }) => text.includes('postBuild'))
  // A parent often adds `postBuild` to its children with a patch, which is text.
  const substituting = listOfKinds(mentioning, ['Kustomization']).filter(
    (each) =>
      stringAt(each, 'apiVersion').startsWith(`${GROUP}/`) &&
      stringifyJson(each.spec ?? null).includes('postBuild'),
  )
  if (substituting.length === 0) return undefined
  const settings = substituting.map((each) => objectAt(each, 'spec', 'postBuild'))
  const names = new Set(
    settings.flatMap((each) => objectsAt(each, 'substituteFrom')).map(({ name }) => name),
  )
  const sources = names.size > 0 ? listOfKinds(files, ['ConfigMap', 'Secret']) : []
  const maps = [
    ...settings.map((each) => objectAt(each, 'substitute')),
    ...sources
      .filter((each) => names.has(getName(each)))
      .flatMap((each) => [objectAt(each, 'data'), objectAt(each, 'stringData')]),
  ]
  return { defined: new Set(maps.flatMap((each) => Object.keys(each))) }
}

function listOfKinds(files: readonly ScanFile[], kinds: readonly string[]): JsonObject[] {
  return listManifests(files, kinds).map(({ object }) => object)
}

/** False if the object opts out of substitution. */
export function isSubstituted(object: JsonObject): boolean {
  return ['labels', 'annotations'].every(
    (field) => fieldAt(object, 'metadata', field, `${GROUP}/substitute`) !== 'disabled',
  )
}

export function describeVariable(name: string): string {
  return `it depends on the Flux variable ${name}; scan with --render, and give the ConfigMaps and Secrets of its substituteFrom with --policies`
}

/** The names of the variables in a text. */
export function listVariables(text: string): string[] {
  return text.includes('${') ? [...text.matchAll(VARIABLE)].flatMap(([, name]) => name ?? []) : []
}

/** Flux substitutes in the whole YAML text, so such a variable can swallow the fields after it. */
export function hasUnclosedVariable(text: string): boolean {
  let depth = 0
  for (const [token] of text.matchAll(/\$\$|\$\{|\}/g)) {
    if (token === '${') depth++
    else if (token === '}' && depth > 0) depth--
  }
  return depth > 0
}

/** A shell has variables of its own. `owner` is the nearest object around the text. */
export function isShellScript(text: string, path: FieldSteps, owner: JsonObject): boolean {
  if (['data', 'stringData'].includes(String(path[0])))
    return text.startsWith('#!') || String(path[1]).endsWith('.sh')
  if (path.at(-2) !== 'command' && path.at(-2) !== 'args') return false
  const words: JsonValue[] = [owner.command ?? [], owner.args ?? []].flat()
  const [program, option] = [String(words[0]), words.findIndex(isScriptOption)]
  return /(^|\/)(ba|a|da|z)?sh$/.test(program) && option > 0 && words[option + 1] === text
}

function isScriptOption(word: JsonValue): boolean {
  return typeof word === 'string' && SCRIPT_OPTION.test(word)
}
