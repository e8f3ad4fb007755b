import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import { isChart, isInRepository } from '#cli/common/gitops/repository.ts'
import { readInput } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { type DiskPath, isWithin, toDiskPath } from '#cli/files/paths.ts'
import { splitChartOption } from '#cli/sources/charts.ts'
import { RELEASE_NAME, type RootChart } from './roots.ts'

/** What the command line says about one chart. */
export interface ChartOptions {
  chart: RootChart
  name: string
  /** Later files win. */
  values: { file: DiskPath; text: string }[]
}

/** Gives each `--values` and `--release` to its chart. Throws `CONFIG_INVALID`. */
export async function readChartOptions(
  io: Io,
  charts: readonly RootChart[],
  flags: { values?: string[]; release?: string[] },
): Promise<ChartOptions[]> {
  const releases = charts.map((chart): ChartOptions => ({ chart, name: chart.release, values: [] }))
  for (const typed of flags.release ?? []) {
    const { chart, value } = splitChartOption(typed)
    const option = `--release ${typed}`
    if (!RELEASE_NAME.test(value))
      throw badInput(
        `${option}: a release name may have at most 53 lowercase letters, digits, "-" and "."`,
      )
    const release = pickRelease(releases, chart, option, 'NAME')
    if (release) release.name = value
  }
  for (const typed of flags.values ?? []) {
    const { chart, value } = splitChartOption(typed)
    const option = `--values ${typed}`
    const file = toDiskPath(value)
    const holder = findChartAbove(file.absolute)
    const release = pickRelease(releases, chart ?? holder, option, 'FILE')
    if (release === undefined) continue
    refuseLinkOut(file, release.chart.repository, option)
    release.values.push({ file, text: (await readInput(io, value)).text })
  }
  return releases
}

/**
 * The values of one chart would make another render what nobody installs, so none is guessed.
 * Undefined for a chart outside the scanned paths, which vary when a hook names changed files.
 */
function pickRelease(
  releases: readonly ChartOptions[],
  folder: string | undefined,
  option: string,
  what: string,
): ChartOptions | undefined {
  const real = folder === undefined ? undefined : toDiskPath(folder).real
  const [only, second] = releases.filter(({ chart }) => !real || chart.folder.real === real)
  if (only && !second) return only
  if (only) {
    const example = `${only.chart.folder.name}=${what}`
    throw badInput(`${option}: the scan has ${releases.length} charts; name one, as in ${example}`)
  }
  if (real === undefined) throw badInput(`${option}: the scan has no chart`)
  if (!isChart(real)) throw badInput(`${option}: ${folder} has no Chart.yaml`)
  const parent = releases.find(({ chart }) =>
    isWithin(real, path.join(chart.folder.real, 'charts')),
  )
  if (parent) throw badInput(`${option}: ${folder} is a subchart; name ${parent.chart.folder.name}`)
  return undefined
}

/** The nearest chart that holds a file, unless that is a subchart. */
function findChartAbove(file: string): string | undefined {
  const folder = path.dirname(file)
  if (folder === file) return undefined
  const isSubchart = path.basename(path.dirname(folder)) === 'charts' && isChart(`${folder}/../..`)
  return isChart(folder) && !isSubchart ? folder : findChartAbove(folder)
}

/** A pull request can replace a file that the workflow names by a link. */
function refuseLinkOut({ absolute, real }: DiskPath, repository: string, option: string): void {
  if (isInRepository(real, repository)) return
  for (let folder = path.dirname(absolute); folder !== path.dirname(folder);) {
    if (toDiskPath(folder).real === repository)
      throw badInput(`${option}: it is a link that leaves the repository's files`)
    folder = path.dirname(folder)
  }
}
