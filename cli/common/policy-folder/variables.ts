import path from 'node:path'
import { BuildReader, formatBuildCommand } from '#cli/common/gitops/builds.ts'
import { findCharts, formatHelmCommand } from '#cli/common/gitops/charts.ts'
import { findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import { joinYamlOutputs, quoteForShell } from '#cli/common/output/shell.ts'
import { resolveRealPath } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import type { JsonObject } from '#shared/json.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, formatPath } from '#shared/policy/document/shape.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import {
  adviseOptOut,
  describeVariable,
  FLUX_VARIABLE,
  isExported,
  listVariables,
  MAY_HAVE_VARIABLE,
  type Variable,
} from '#shared/tools/scan/read/variables.ts'
import { isEvaluated } from './contents.ts'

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
          error: { code: 'POLICY_UNSUPPORTED', file, ...place, path: formatPath(at), message },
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
  const hasLiteral = files.some(({ file, text }) => !having.has(file) && FLUX_VARIABLE.test(text))
  const [kustomization] = findKustomizationFiles(where)
  if (kustomization !== undefined && !hasLiteral)
    return `${formatBuildCommand(new BuildReader().read(kustomization))} | ${program}`
  return joinYamlOutputs(
    files.map(({ file }) => `${having.has(file) ? `${program} <` : 'cat'} ${quoteForShell(file)}`),
  )
}
