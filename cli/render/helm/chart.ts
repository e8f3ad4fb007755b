import { type ChartFile, toText } from './files.ts'
import { type ChartMetadata, parseMetadata } from './metadata.ts'

/** A chart with the subcharts in its `charts` folder. */
export interface Chart extends ChartMetadata {
  /** Its templates and CRDs, by the path from its own folder. */
  sources: Map<string, ChartFile>
  /** Its Chart.yaml, or the archive that holds it. */
  file: ChartFile | undefined
  subcharts: Chart[]
}

export function toChart(files: readonly ChartFile[]): Chart {
  const named = new Map(files.map((file) => [file.name, file]))
  const groups = new Map<string, ChartFile[]>()
  for (const file of files) {
    const [, folder, rest] = /^charts\/([^/_.][^/]*)(?:\/(.+))?$/s.exec(file.name) ?? []
    if (folder === undefined) continue
    const group = groups.get(folder) ?? file.contents ?? []
    if (rest !== undefined && !folder.endsWith('.tgz')) group.push({ ...file, name: rest })
    groups.set(folder, group)
  }
  const file = named.get('Chart.yaml')
  return {
    ...parseMetadata(toText(file), toText(named.get('requirements.yaml'))),
    sources: new Map([...named].filter(([name]) => /^(templates|crds)\//.test(name))),
    file,
    subcharts: [...groups.values()].map(toChart).filter((each) => each.file !== undefined),
  }
}

/**
 * Finds the dependencies that are not in a `charts` folder. Helm checks only those of the top
 * chart, and silently leaves out the objects of the others.
 */
export function findMissingDependencies(chart: Chart): { of: Chart; names: string[] } | undefined {
  const present = new Set(chart.subcharts.map(({ name }) => name))
  const names = [...new Set(chart.dependencies.map(({ name }) => name))].filter(
    (name) => !present.has(name),
  )
  if (names.length > 0) return { of: chart, names }
  // What an archive lacks is also lacking when it is installed.
  const unpacked = chart.subcharts.filter(({ file }) => !file?.isPacked)
  return unpacked.map(findMissingDependencies).find(Boolean)
}

/**
 * Finds the file that a `# Source:` comment names, such as `shop/charts/db/templates/a.yaml`.
 * The comment is never used as a path. Undefined unless exactly one file fits.
 */
export function findSource(chart: Chart, source: string): ChartFile | undefined {
  const [only, second] = findSources(chart, source.slice(source.indexOf('/') + 1))
  return second === undefined ? only : undefined
}

function findSources(chart: Chart, source: string): ChartFile[] {
  const [, called, rest = ''] = /^charts\/([^/]+)\/(.+)$/.exec(source) ?? []
  if (called === undefined) return [chart.sources.get(source) ?? []].flat()
  const name = chart.dependencies.find(({ alias }) => alias === called)?.name ?? called
  return chart.subcharts.flatMap((each) => (each.name === name ? findSources(each, rest) : []))
}

export function listSources(chart: Chart): ChartFile[] {
  return [...chart.sources.values(), ...chart.subcharts.flatMap(listSources)]
}
