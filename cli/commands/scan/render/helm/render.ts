import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileReason } from '#cli/files/file-reason.ts'
import { type DiskPath, isWithin, resolveRealPath } from '#cli/files/paths.ts'
import type { ScanFile, Unrendered } from '#shared/tools/scan/input.ts'
import { placeInFile } from '#shared/tools/scan/rendered.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import { isValuesFile, toRenderSource } from '../../sources/charts.ts'
import { FLUX_GROUP } from '../../sources/kustomizations.ts'
import type { ToolResult, ToolRunner } from '../tools.ts'
import { type Chart, findMissingDependencies, listSources, toChart } from './chart.ts'
import { type ChartFile, ChartReader, ChartRefusal, toText, writeChart } from './files.ts'
import { type OutputPart, splitOutput, toRenderedFile } from './output.ts'
import { RANDOM_FUNCTION, replaceRandomNames } from './random-names.ts'
import { formatCommand, quotePath, type Release } from './releases.ts'
import { refuseOutsideSchemas } from './schema.ts'

/** What a template can ask only of a cluster. */
const READS_CLUSTER =
  /\blookup\s+["$.(]|\.Capabilities\.APIVersions\b|\.Release\.Is(Upgrade|Install)\b/

const NO_HELM = 'helm is not on the PATH'

export interface ChartSettings {
  tools: ToolRunner
  namespace: string
  minor: number
  /** The built-in kinds of that version, as `apps/v1/Deployment`. Helm knows only their groups. */
  apiVersions: readonly string[]
  /** True for a template whose objects are left out. */
  isExcluded(file: DiskPath): boolean
  /** Called with the real path of each folder of a chart, before it is read. */
  onFolder(real: string): void
}

export type ChartResult = { file: ScanFile; notices: ScanNotice[] } | Unrendered

/** Checks a chart, and runs `helm template` on a copy of it. */
export async function renderChart(release: Release, settings: ChartSettings): Promise<ChartResult> {
  const { folder, repository } = release.chart
  const from = toRenderSource(release.chart)
  try {
    return await settings.tools.inFolder(async (temporary) => {
      const files = await new ChartReader(repository, settings.onFolder).read(folder)
      const chart = toChart(files)
      refuseOutsideDependencies(chart, repository)
      refuseOutsideSchemas(files)
      const missing = describeMissing(chart)
      if (missing !== undefined) return { from, message: `the chart is not rendered: ${missing}` }
      await writeChart(files, path.join(temporary, 'chart'))
      const parts = await getParts(chart, () => runHelm(release, settings, temporary))
      if (typeof parts === 'string') return { from, message: describeFailure(parts, release) }
      const kept = parts.filter(({ file }) => !(file && settings.isExcluded(file.disk)))
      const notices = listAssumptions(release, files, chart, parts).map((message): ScanNotice => {
        return { type: 'assumed', message, place: placeInFile(from.file) }
      })
      return { file: toRenderedFile(kept, from), notices }
    })
  } catch (thrown) {
    const why = thrown instanceof ChartRefusal ? thrown.message : fileReason(thrown)
    const message = `the chart is not rendered: ${why}; if you trust the chart, run "${formatCommand(release)}"`
    return { from, message }
  }
}

/** Helm renders only what is in `charts`, but the advice to fill that would copy from anywhere. */
function refuseOutsideDependencies(chart: Chart, repository: string): void {
  if (chart.file === undefined || chart.file.isPacked) return
  const { absolute, name } = chart.file.disk
  for (const { repository: url } of chart.dependencies) {
    if (!url.startsWith('file://')) continue
    const target = resolveRealPath(
      path.resolve(path.dirname(absolute), url.slice('file://'.length)),
    )
    if (!isWithin(target, repository))
      throw new ChartRefusal(`${name} depends on ${url}, which is outside the repository`)
  }
  for (const each of chart.subcharts) refuseOutsideDependencies(each, repository)
}

function describeMissing(chart: Chart): string | undefined {
  const missing = findMissingDependencies(chart)
  if (missing === undefined) return undefined
  const folder = path.posix.dirname(missing.of.file?.disk.name ?? '')
  return `${path.posix.join(folder, 'charts')} lacks ${missing.names.join(', ')}, and a scan downloads nothing; run "helm dependency build ${quotePath(folder)}" first`
}

/** Returns the reason if helm fails. */
async function getParts(
  chart: Chart,
  run: () => Promise<ToolResult>,
): Promise<OutputPart[] | string> {
  const first = await run()
  if ('failure' in first) return first.failure
  const parts = splitOutput(first.output, chart).filter(({ text }) => /\S/.test(text))
  if (!listSources(chart).some((file) => RANDOM_FUNCTION.test(toText(file)))) return parts
  const second = await run()
  if ('failure' in second) return second.failure
  const again = splitOutput(second.output, chart).filter(({ text }) => /\S/.test(text))
  return replaceRandomNames(parts, again)
}

async function runHelm(
  { name, values }: Release,
  { tools, namespace, minor, apiVersions }: ChartSettings,
  folder: string,
): Promise<ToolResult> {
  const program = tools.find('helm')
  if (program === undefined) return { failure: NO_HELM }
  const args = ['template', name, './chart', '--include-crds']
  args.push(`--namespace=${namespace}`, `--kube-version=1.${minor}.0`)
  args.push(`--api-versions=${apiVersions.join(',')}`)
  for (const [index, { text }] of values.entries()) {
    // Helm would split a path at its commas, and fetch one that looks like a URL.
    writeFileSync(path.join(folder, `values-${index + 1}.yaml`), text)
    args.push(`--values=values-${index + 1}.yaml`)
  }
  // Helm finds plugins, repositories and logins below these, and the folder does not exist.
  const none = path.join(folder, 'home')
  const env = { HELM_CACHE_HOME: none, HELM_CONFIG_HOME: none, HELM_DATA_HOME: none }
  return tools.run({ program, args, folder, env: { ...env, HELM_NO_PLUGINS: '1' } })
}

function describeFailure(failure: string, release: Release): string {
  const command = formatCommand(release)
  if (failure === NO_HELM)
    return `the chart is not rendered: ${failure}; install it, or run "${command}"`
  const said = failure
    .replace(/ ?Use --debug flag.*/, '')
    .replace(/(?<=parse )values-(\d+)\.yaml/, (all, at) => release.values[at - 1]?.file.name ?? all)
  const option = quotePath(`${release.chart.folder.name}=FILE`)
  return `the chart is not rendered: ${said}; if it needs values, add --values ${option}, or else try "${command}"`
}

function listAssumptions(
  { chart: { folder }, values }: Release,
  files: readonly ChartFile[],
  chart: Chart,
  parts: readonly OutputPart[],
): string[] {
  const given = new Set(values.map(({ file }) => file.real))
  const unused = files.filter(
    ({ name, disk }) => isValuesFile(name) && name !== 'values.yaml' && !given.has(disk.real),
  )
  const asking = listSources(chart).find(
    (file) => file.name.startsWith('templates/') && READS_CLUSTER.test(toText(file)),
  )
  const names = unused.map(({ name }) => name).join(', ')
  return [
    parts.length === 0 && `the chart ${folder.name} renders no object with these values`,
    unused.length > 0 && `the chart ${folder.name} is rendered without ${names}; see --values`,
    asking &&
      `${asking.disk.name} depends on the cluster; it is rendered as a first install into an empty one without CRDs`,
    parts.some(({ text }) => text.includes(`apiVersion: ${FLUX_GROUP}`)) &&
      `what the Flux Kustomizations of the chart ${folder.name} change is not applied to the scanned files`,
  ].filter((each) => typeof each === 'string')
}
