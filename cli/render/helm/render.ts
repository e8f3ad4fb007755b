import { fileReason } from '#cli/files/file-reason.ts'
import type { DiskPath } from '#cli/files/paths.ts'
import { isValuesFile } from '#cli/sources/charts.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import type { ToolRunner } from '../tools.ts'
import { ApiVersions, listAskedVersions } from './api-versions.ts'
import { listSources, toChart } from './chart.ts'
import { type ChartFile, ChartRefusal, toText } from './files.ts'
import { type ChartSources, loadChart } from './load.ts'
import type { OutputPart } from './output.ts'
import { postRender } from './post-render.ts'
import { type Release, toKey } from './release.ts'
import { runTemplate } from './template.ts'

/** What a template can ask only of a cluster. */
const READS_CLUSTER =
  /\blookup\s+["$.(]|\.Capabilities\.APIVersions\b|\.Release\.Is(Upgrade|Install)\b/

interface Settings extends ChartSources {
  tools: ToolRunner
  minor: number
  /** True for a template whose objects are left out. */
  isExcluded(file: DiskPath): boolean
}

export interface RenderedChart {
  parts: OutputPart[]
  /** True if Helm printed nothing, even from excluded templates. */
  isEmpty: boolean
  /** Those beside values.yaml. */
  valuesFiles: ChartFile[]
  /** A template that asks what only a cluster knows. */
  asksCluster: string | undefined
  notices: ScanNotice[]
}

export interface ChartFailure {
  failure: string
  cause: ChartRefusal['reason']
}

/** A result holds until the cluster turns out to serve more of the APIs that its chart names. */
interface Attempt {
  result: Promise<RenderedChart | ChartFailure>
  asked: Set<string>
  served: number
}

/** Checks charts, and runs `helm template` on copies of them, once for equal releases. */
export class ChartRenderer {
  readonly apiVersions: ApiVersions
  /** The real folders of the local charts that Helm has rendered. */
  readonly rendered = new Set<string>()
  readonly #settings: Settings
  readonly #attempts = new Map<string, Attempt>()
  #bytesLeft = MAX_SCAN_BYTES

  constructor(settings: Settings) {
    this.#settings = settings
    this.apiVersions = new ApiVersions(settings.minor)
  }

  /** Never rejects. */
  render(release: Release): Promise<RenderedChart | ChartFailure> {
    const key = toKey(release)
    const known = this.#attempts.get(key)
    if (known && !this.apiVersions.hasAdded(known.asked, known.served)) return known.result
    const asked = new Set<string>()
    const result = this.#settings.tools
      .inFolder((folder) => this.#render(release, folder, asked))
      .catch((thrown: unknown): ChartFailure => {
        if (thrown instanceof ChartRefusal) return { failure: thrown.message, cause: thrown.reason }
        return { failure: fileReason(thrown), cause: 'refused' }
      })
    this.#attempts.set(key, { result, asked, served: this.apiVersions.size })
    return result
  }

  async #render(release: Release, folder: string, asked: Set<string>): Promise<RenderedChart> {
    const { tools, minor, isExcluded } = this.#settings
    const { files, notices } = await loadChart(release, this.#settings)
    const chart = toChart(files)
    const templates = listSources(chart).filter(({ name }) => name.startsWith('templates/'))
    for (const each of listAskedVersions(templates)) asked.add(each)
    const apiVersions = await this.apiVersions.list(release.apiVersions)
    const printed = await runTemplate(release, files, { tools, folder, minor, apiVersions })
    const parts = await postRender(printed, release, tools, folder)
    for (const { text } of parts) this.#bytesLeft -= text.length
    if (this.#bytesLeft < 0)
      throw new ChartRefusal(`one scan renders at most ${MAX_SCAN_BYTES / MIB} MiB`, 'missing')
    const isLocal = 'folder' in release.chart
    if ('folder' in release.chart) this.rendered.add(release.chart.folder.real)
    notices.push(...(await this.apiVersions.describeUnserved(templates)))
    return {
      parts: parts.filter(({ file }) => !(isLocal && file && isExcluded(file.disk))),
      isEmpty: parts.length === 0,
      valuesFiles: files.filter(({ name }) => isValuesFile(name) && name !== 'values.yaml'),
      asksCluster: templates.find((file) => READS_CLUSTER.test(toText(file)))?.disk.name,
      notices: notices.map((message) => ({ type: 'assumed', message })),
    }
  }
}
