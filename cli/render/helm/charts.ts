import { toRenderSource } from '#cli/sources/charts.ts'
import type { SourceGatherer } from '#cli/sources/gather.ts'
import { placeInFile } from '#shared/tools/scan/rendered.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import { quotePath } from '../command.ts'
import type { RenderJob } from '../job.ts'
import { joinOutputs, type RenderedSources } from '../output.ts'
import { type ChartOptions, readChartOptions } from './options.ts'
import { toRenderedFile } from './output.ts'
import type { ChartFailure, ChartRenderer, RenderedChart } from './render.ts'
import { toRootChart } from './roots.ts'

/** The charts among the scanned files, with their own values and those of the command line. */
export class ScannedCharts {
  readonly #job: RenderJob
  readonly #pipedScan: string
  readonly #outputs = new WeakMap<RenderedChart, RenderedSources>()
  #charts: ChartOptions[]

  constructor(job: RenderJob, { charts, omissions }: SourceGatherer, pipedScan: string) {
    this.#job = job
    this.#pipedScan = pipedScan
    this.#charts = charts.list().flatMap((found) => {
      const chart = toRootChart(found)
      if (!chart) omissions.pass('library charts and charts without templates', found.folder.name)
      return chart ? { chart, name: chart.release, values: [] } : []
    })
  }

  /** Throws `CONFIG_INVALID`. */
  async readOptions(): Promise<void> {
    const { io, flags } = this.#job
    const roots = this.#charts.map(({ chart }) => chart)
    this.#charts = await io.killable(() => readChartOptions(io, roots, flags))
  }

  listUnrendered(): RenderedSources {
    const unrendered = this.#charts.map((each) => ({
      from: toRenderSource(each.chart),
      message: `the chart is not rendered, so what it applies is unknown: scan with --render, or run "${this.#formatCommand(each)}"`,
    }))
    return { files: [], unrendered }
  }

  /** Leaves out the charts that releases install, unless the command line is about them too. */
  async render(helm: ChartRenderer, installed: ReadonlySet<string>): Promise<RenderedSources> {
    const due = this.#charts.filter(
      ({ chart, name, values }) =>
        !installed.has(chart.folder.real) || values.length > 0 || name !== chart.release,
    )
    return joinOutputs(await Promise.all(due.map((each) => this.#render(helm, each))))
  }

  async #render(helm: ChartRenderer, options: ChartOptions): Promise<RenderedSources> {
    const { chart, name } = options
    const from = toRenderSource(chart)
    const values = options.values.map(({ file, text }) => ({ name: file.name, text }))
    const namespace = this.#job.settings.namespace ?? 'default'
    const result = await helm.render({ chart, name, namespace, values })
    if ('failure' in result) {
      const message = `the chart is not rendered: ${result.failure}${this.#advise(result, options)}`
      return { files: [], unrendered: [{ from, message }] }
    }
    const notices = listAssumptions(options, result).map(
      (message): ScanNotice => ({ type: 'assumed', message, place: placeInFile(from.file) }),
    )
    const output = this.#outputs.get(result) ?? {
      files: [toRenderedFile(result.parts, from)],
      unrendered: [],
      notices: [...notices, ...result.notices],
    }
    this.#outputs.set(result, output)
    return output
  }

  #advise({ cause }: ChartFailure, options: ChartOptions): string {
    const command = this.#formatCommand(options)
    if (cause === 'refused') return `; if you trust the chart, run "${command}"`
    if (cause === 'no-helm') return `, or run "${command}"`
    if (cause !== 'helm') return ''
    const option = quotePath(`${options.chart.folder.name}=FILE`)
    return `; if it needs values, add --values ${option}, or else try "${command}"`
  }

  /** The command with which a user renders and scans the chart. */
  #formatCommand({ chart, name, values }: ChartOptions): string {
    const { namespace } = this.#job.settings
    const options = values.map(({ file }) => ` -f ${quotePath(file.name)}`)
    if (namespace) options.push(` -n ${quotePath(namespace)}`)
    return `helm template ${name} ${quotePath(chart.folder.name)}${options.join('')} --include-crds | ${this.#pipedScan}`
  }
}

function listAssumptions(
  { chart: { folder }, values }: ChartOptions,
  { isEmpty, valuesFiles, asksCluster }: RenderedChart,
): string[] {
  const given = new Set(values.map(({ file }) => file.real))
  const unused = valuesFiles.filter(({ disk }) => !given.has(disk.real)).map(({ name }) => name)
  return [
    isEmpty && `the chart ${folder.name} renders no object with these values`,
    unused.length > 0 &&
      `the chart ${folder.name} is rendered without ${unused.join(', ')}; see --values`,
    asksCluster &&
      `${asksCluster} depends on the cluster; it is rendered as a first install into an empty one with the custom resources of this scan`,
  ].filter((each) => typeof each === 'string')
}
