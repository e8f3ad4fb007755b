import { readdirSync } from 'node:fs'
import path from 'node:path'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { isWithin, statIfThere, toDiskPath } from '#cli/files/paths.ts'
import { listFiles } from '#cli/files/walk.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import { NAMES_POLICY, readTextOrEmpty } from './mentions.ts'
import { findRepository, isChart } from './repository.ts'

/** True for a file below a folder `templates` of this chart or of a subchart. Takes real paths. */
export function isTemplateOf(file: string, chart: string): boolean {
  return isWithin(file, chart) && path.relative(chart, file).split(path.sep).includes('templates')
}

/** The real folders of the outermost charts that have one of these files as Chart.yaml or as a template. */
export function findCharts(files: readonly string[]): string[] {
  const charts = new Set<string>()
  for (const file of files) {
    const isDescription = path.basename(file) === 'Chart.yaml'
    // A template without any action is the object that Helm would print.
    const isTemplate =
      file.split(path.sep).includes('templates') && readTextOrEmpty(file).includes('{{')
    if (!isDescription && !isTemplate) continue
    const top = findRepository(file)
    let chart: string | undefined
    for (let below = file; below !== path.dirname(below); below = path.dirname(below)) {
      const folder = path.dirname(below)
      const isPart = below === file || ['templates', 'charts'].includes(path.basename(below))
      if (isPart && isChart(folder)) chart = folder
      if (chart !== undefined && folder === top) break
    }
    if (chart !== undefined) charts.add(chart)
  }
  return [...charts]
}

export function chartNamesPolicy(folder: string): boolean {
  if (!statIfThere(folder)?.isDirectory()) return false
  return listFiles(folder, { skips: () => false, links: 'skip loops', code: 'CONFIG_INVALID' })
    .filter((name) => /\.(ya?ml|json|tpl)$/.test(name))
    .some((name) => NAMES_POLICY.test(readTextOrEmpty(name)))
}

export function formatHelmCommand(folder: string): string {
  const shown = quoteForShell(toDiskPath(folder).name)
  const file = path.join(folder, 'Chart.yaml')
  const [description] = readInputDocuments(file, readTextOrEmpty(file)).documents
  const charts = path.join(folder, 'charts')
  const present = statIfThere(charts)?.isDirectory() ? readdirSync(charts) : []
  const lacksDependency = objectsAt(description?.value, 'dependencies').some(
    (each) => !present.some((name) => name.startsWith(stringAt(each, 'name'))),
  )
  const update = lacksDependency ? `helm dependency update ${shown} >&2 && ` : ''
  return `${update}helm template ${shown}`
}
