import { existsSync } from 'node:fs'
import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import { findRepository, isChart } from '#cli/common/gitops/repository.ts'
import {
  type DiskPath,
  isWithin,
  joinChild,
  resolveRealPath,
  toDiskPath,
  withSlashes,
} from '#cli/files/paths.ts'
import type { RenderSource } from '#shared/tools/scan/report.ts'
import type { Exclusions } from './exclusions.ts'

const VALUES = String.raw`(?:ci/)?(?:[^/]*[-_.])?values(?:[-_.][^/]*)?\.ya?ml$`
const VALUES_FILE = new RegExp(`^${VALUES}`)

/** Matches the slash after a chart's folder, in the path of a file that Helm would read. */
const BEFORE_PART = new RegExp(
  String.raw`/(?=(?:templates|charts|crds|files)/|(?:Chart|requirements)\.(?:yaml|lock)$|values\.schema\.json$|\.helmignore$|${VALUES})`,
  'g',
)

const CRD_FILE = /^(charts\/[^/]+\/)*crds\//
const TEMPLATE_FILE = /^(charts\/[^/]+\/)*templates\//

interface ChartPart {
  folder: string
  /** The file's path from that folder. */
  name: string
}

/** A chart that is no subchart. */
export interface FoundChart {
  folder: DiskPath
  /** The real path of the folder that it must not leave. */
  repository: string
}

/** Tells the files of Helm charts from manifests, and collects the charts. */
export class ChartFinder {
  readonly #found = new Map<string, FoundChart>()
  readonly #seen = new Set<string>()
  readonly #isChart = new Map<string, boolean>()
  /** The real folder of a chart, by the real path of one of its CRD files. */
  readonly #crds = new Map<string, string>()
  readonly #exclusions: Exclusions

  /** The files of `--values CHART=FILE`, by real path. */
  readonly #values: { real: string; folder: string }[]

  constructor(exclusions: Exclusions, values: readonly ChartOption[]) {
    this.#values = values.flatMap(({ chart, value }) => {
      const part = chart && isChart(chart) && this.#findAbove(path.resolve(chart, 'Chart.yaml'))
      return part ? { real: resolveRealPath(value), folder: part.folder } : []
    })
    this.#exclusions = exclusions
  }

  /**
   * True for a file that only Helm can read. Its outermost chart is then scanned, unless that is
   * excluded. A file of CRDs is installed as it is written, so it stays a manifest.
   */
  take(file: DiskPath, root: DiskPath): boolean {
    for (const { real, folder } of this.#values) if (real === file.real) this.#add(folder, root)
    const part = this.#find(file)
    if (part === undefined) return false
    const isCrd = CRD_FILE.test(part.name)
    if (isCrd) this.#crds.set(file.real, resolveRealPath(part.folder))
    else this.#add(part.folder, root)
    // Only a template can read the folder `files`.
    const isUnread =
      part.name.startsWith('files/') && !existsSync(path.join(part.folder, 'templates'))
    return !isCrd && !isUnread
  }

  /** Returns the name of the chart that has this file as a template. */
  getChartOfTemplate(file: DiskPath): string | undefined {
    const part = this.#find(file)
    return part && TEMPLATE_FILE.test(part.name) ? toDiskPath(part.folder).name : undefined
  }

  /** Returns the real folder of the chart that installs this file of CRDs, or an empty string. */
  getChartOfCrd(real = ''): string {
    return this.#crds.get(real) ?? ''
  }

  list(): FoundChart[] {
    return [...this.#found.values()]
  }

  #add(absolute: string, root: DiskPath): void {
    if (this.#seen.has(absolute)) return
    this.#seen.add(absolute)
    const folder = toDiskPath(path.isAbsolute(root.name) ? absolute : path.relative('', absolute))
    const isExcluded =
      this.#exclusions.has(path.join(absolute, 'templates'), true) ||
      this.#exclusions.has(path.join(absolute, 'Chart.yaml'), false)
    if (isExcluded || this.#found.has(folder.real)) return
    // The chart may be behind a link, which must not choose the repository.
    const repository = findRepository(isWithin(root.absolute, absolute) ? absolute : root.absolute)
    this.#found.set(folder.real, { folder, repository })
  }

  #find({ absolute, real }: DiskPath): ChartPart | undefined {
    return this.#findAbove(absolute) ?? (real === absolute ? undefined : this.#findAbove(real))
  }

  #findAbove(file: string): ChartPart | undefined {
    const name = withSlashes(file)
    if (name.search(BEFORE_PART) < 0) return undefined
    for (const { index } of name.matchAll(BEFORE_PART)) {
      const folder = file.slice(0, index)
      if (!this.#isChart.has(folder)) this.#isChart.set(folder, isChart(folder))
      if (this.#isChart.get(folder)) return { folder, name: name.slice(index + 1) }
    }
    return undefined
  }
}

/** Takes a path from a chart's folder. */
export function isValuesFile(name: string): boolean {
  return VALUES_FILE.test(name)
}

export function toRenderSource({ folder }: FoundChart): RenderSource {
  return { type: 'chart', name: folder.name, file: joinChild(folder, 'Chart.yaml').name }
}

/** An option of the form `[CHART=]VALUE`. */
export interface ChartOption {
  chart: string | undefined
  value: string
}

export function splitChartOption(typed: string): ChartOption {
  const at = typed.indexOf('=')
  return { chart: at < 0 ? undefined : typed.slice(0, at), value: typed.slice(at + 1) }
}

/** Throws `CONFIG_INVALID` for anything but a path. */
export function parseValuesOption(typed: string): ChartOption {
  const option = splitChartOption(typed)
  if (['', '-'].includes(option.value) || /(^|=)[a-z][\w+.-]+:\/\//i.test(typed))
    throw badInput(`--values ${typed}: expected a file; a scan downloads no values`)
  return option
}
