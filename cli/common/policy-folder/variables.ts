import path from 'node:path'
import { BuildReader, formatBuildCommand } from '#cli/common/gitops/builds.ts'
import { findCharts, formatHelmCommand } from '#cli/common/gitops/charts.ts'
import { findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import { joinYamlOutputs, quoteForShell } from '#cli/common/output/shell.ts'
import { resolveRealPath } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import { stringAt } from '#shared/json/fields.ts'
import { isRecord, type JsonObject } from '#shared/json.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, formatPath, type Path } from '#shared/policy/document/shape.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import { isSubstituted } from '#shared/tools/scan/read/flux.ts'
import { isEvaluated, MAY_HAVE_VARIABLE } from './contents.ts'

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

/** Also matches the escaped form `$${NAME}`, which Flux rewrites too. */
const FLUX = /\$?\$\{#?[A-Za-z_][^}\n]{0,100}\}?/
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
      ...(isGlob || hasFlux ? [['Flux', FLUX] as const] : []),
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

interface Found extends Variable {
  error: PolicyError
}

/**
 * Finds the variables in the files that are loaded from a folder or file. The last one says how to
 * render them all.
 */
export function findVariables(
  where: string,
  files: readonly TextFile[],
  isOutsideProject = false,
): PolicyError[] {
  const found = files.flatMap((each) => findInFile(each, isOutsideProject))
  const last = found.at(-1)?.error
  if (last === undefined) return []
  const output = ['rendered-policies.yaml', 'rendered-policies-2.yaml'].find(
    (name) => name !== path.basename(where),
  )
  const command = `${formatRenderCommand(where, files, found)} > ${output}`
  const needs = found.some(({ tool }) => tool === 'Helm')
    ? 'add your values to'
    : 'set the variables, run'
  const how = `${needs} \`${command}\`, use that file in place of ${where}, and run the command again after each change`
  const message = `${last.message}. To load what your clusters get, ${how}${adviseOptOut(found)}`
  return [...found.slice(0, -1).map(({ error }) => error), { ...last, message }]
}

function findInFile({ file, text }: TextFile, isOutsideProject: boolean): Found[] {
  if (!text.includes('Policy') || !MAY_HAVE_VARIABLE.test(text)) return []
  return readDocuments(text)
    .documents.flatMap((document) => listObjects(document, new Diagnostics()))
    .flatMap(({ value, document, path: start }) => {
      // It was read from YAML, so it is JSON.
      const object = value as JsonObject
      if (!isEvaluated(object, isOutsideProject) || (isOutsideProject && isExported(object)))
        return []
      return listVariables(object).map((each) => {
        const at = [...start, ...each.path]
        const place =
          each.offset === undefined
            ? document.place(at, 'key')
            : document.placeInText(at, each.offset)
        const message = describeVariable(each)
        return {
          ...each,
          error: { code: 'POLICY_NOTE', file, ...place, path: formatPath(at), message },
        }
      })
    })
}

/** The command covers the whole folder, since a part of it would leave the other policies out. */
function formatRenderCommand(
  where: string,
  files: readonly TextFile[],
  found: readonly Found[],
): string {
  const templates = found.filter(({ tool }) => tool === 'Helm')
  if (templates.length > 0) {
    const [chart] = findCharts(templates.map(({ error }) => resolveRealPath(error.file)))
    return chart === undefined ? 'helm template CHART' : formatHelmCommand(chart)
  }
  if (found.every(({ tool }) => tool !== 'envsubst'))
    return formatSubstitution('flux envsubst --strict', where, files, found)
  // Flux's program leaves `$NAME` alone, and the other one would empty every name that is not listed.
  const names = [...new Set(found.flatMap((each) => each.names))]
  const program = `envsubst ${quoteForShell(names.map((name) => `$${name}`).join(' '))}`
  // It also empties a listed name that is not set or not exported, and the glob would match nothing.
  const exported = names.map((name) => `${name}="\${${name}:?}"`).join(' ')
  return `export ${exported} && ${formatSubstitution(program, where, files, found)}`
}

function formatSubstitution(
  program: string,
  where: string,
  files: readonly TextFile[],
  found: readonly Found[],
): string {
  const having = new Set(found.map(({ error }) => error.file))
  // Neither program knows the opt-out, so a file with a literal `${…}` has to stay away from them.
  const hasLiteral = files.some(({ file, text }) => !having.has(file) && FLUX.test(text))
  const [kustomization] = findKustomizationFiles(where)
  if (kustomization !== undefined && !hasLiteral)
    return `${formatBuildCommand(new BuildReader().read(kustomization))} | ${program}`
  return joinYamlOutputs(
    files.map(({ file }) => `${having.has(file) ? `${program} <` : 'cat'} ${quoteForShell(file)}`),
  )
}
