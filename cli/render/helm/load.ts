import path from 'node:path'
import { type DiskPath, isWithin, toDiskPath } from '#cli/files/paths.ts'
import { quotePath } from '../command.ts'
import type { FetchedChart, RemoteChart } from '../remote/store.ts'
import { type Chart, findMissingDependencies, toChart } from './chart.ts'
import { type ChartFile, ChartReader, ChartRefusal, toText } from './files.ts'
import { type ChartDependency, parseMetadata } from './metadata.ts'
import type { Release } from './release.ts'
import { refuseOutsideSchemas, withoutSchemas } from './schema.ts'

const FILE_URL = 'file://'

export interface ChartSources {
  fetch(chart: RemoteChart): Promise<FetchedChart>
  /** Called with the real path of each folder of a chart, before it is read. */
  onFolder(real: string): void
}

/** Reads or fetches a chart with its dependencies, and checks it. Throws `ChartRefusal`. */
export async function loadChart(
  { chart, skips }: Release,
  sources: ChartSources,
): Promise<{ files: ChartFile[]; notices: string[] }> {
  const loader = new Loader('folder' in chart ? chart.repository : '', sources)
  const all = await ('folder' in chart ? loader.read(chart.folder) : loader.fetch(chart))
  const files = skips?.schema ? withoutSchemas(all) : all
  refuseOutsideSchemas(files)
  return { files, notices: loader.notices }
}

/** The last part of a remote chart's address. It stays the same from one version to the next. */
export function getChartName(chart: RemoteChart): string {
  return path.posix.basename(chart.type === 'repository' ? chart.name : chart.url)
}

class Loader {
  readonly notices: string[] = []
  readonly #repository: string
  readonly #sources: ChartSources
  readonly #reader: ChartReader

  constructor(repository: string, sources: ChartSources) {
    this.#repository = repository
    this.#sources = sources
    this.#reader = new ChartReader(repository, sources.onFolder)
  }

  async fetch(chart: RemoteChart): Promise<ChartFile[]> {
    const fetched = await this.#sources.fetch(chart)
    if ('unlistedHost' in fetched)
      throw new ChartRefusal(
        `the chart is remote; to fetch it, add --chart-host ${fetched.unlistedHost}`,
        'unlisted-host',
      )
    return this.#unpack(fetched, { name: `${getChartName(chart)}.tgz`, absolute: '', real: '' })
  }

  /** Like `helm dependency build`, this fills the `charts` folder of the top chart only. */
  async read(folder: DiskPath): Promise<ChartFile[]> {
    const files = await this.#reader.read(folder)
    const chart = toChart(files)
    this.#refuseOutsideDependencies(chart)
    const hosts = new Set<string>()
    for (const [index, each] of listMissing(chart, files).entries()) {
      const name = `charts/dependency-${index}`
      const [url, disk] = [each.repository, chart.file?.disk ?? folder]
      if (url.startsWith(FILE_URL)) {
        const inner = await this.#reader.read(resolveFileUrl(url, folder.absolute))
        files.push(...inner.map((file) => ({ ...file, name: `${name}/${file.name}` })))
      } else if (url.includes('://')) {
        const remote = { type: 'repository', url, name: each.name, version: each.version } as const
        const fetched = await this.#sources.fetch(remote)
        if ('unlistedHost' in fetched) hosts.add(fetched.unlistedHost)
        else files.push(toArchive(`${name}.tgz`, disk, await this.#unpack(fetched, disk)))
      }
    }
    refuseMissing(toChart(files), [...hosts])
    return files
  }

  #unpack(fetched: Exclude<FetchedChart, { unlistedHost: string }>, disk: DiskPath) {
    if ('failure' in fetched) throw new ChartRefusal(fetched.failure, 'missing')
    if (fetched.notice) this.notices.push(fetched.notice)
    return this.#reader.readPacked(fetched.archive, disk)
  }

  #refuseOutsideDependencies({ file, dependencies, subcharts }: Chart): void {
    if (file === undefined || file.isPacked) return
    const { absolute, name } = file.disk
    for (const { repository: url } of dependencies) {
      if (!url.startsWith(FILE_URL)) continue
      if (!isWithin(resolveFileUrl(url, path.dirname(absolute)).real, this.#repository))
        throw new ChartRefusal(`${name} depends on ${url}, which is outside the repository`)
    }
    for (const each of subcharts) this.#refuseOutsideDependencies(each)
  }
}

function resolveFileUrl(url: string, folder: string): DiskPath {
  return toDiskPath(path.resolve(folder, url.slice(FILE_URL.length)))
}

function toArchive(name: string, disk: DiskPath, contents: ChartFile[]): ChartFile {
  return { name, disk, contents, bytes: new Uint8Array(), isPacked: true }
}

/** Each dependency that `charts` lacks, once, at the version of the lock file if that is a range. */
function listMissing(chart: Chart, files: readonly ChartFile[]): ChartDependency[] {
  const lock = files.find(({ name }) => /^(Chart|requirements)\.lock$/.test(name))
  const locked = parseMetadata(toText(lock)).dependencies
  const missing = chart.dependencies
    .map((each, at) =>
      locked[at]?.name === each.name && !/^v?\d+\.\d+\.\d\S*$/.test(each.version)
        ? { ...each, version: locked[at].version }
        : each,
    )
    .filter((each) => !chart.subcharts.some(({ name }) => name === each.name))
  return [...new Map(missing.map((each) => [`${each.name} ${each.version}`, each])).values()]
}

function refuseMissing(chart: Chart, hosts: readonly string[]): void {
  const missing = findMissingDependencies(chart)
  if (missing === undefined) return
  const folder = path.posix.dirname(missing.of.file?.disk.name ?? '')
  const option = hosts.length > 0 ? `add --chart-host ${hosts.join()}, or ` : ''
  throw new ChartRefusal(
    `${path.posix.join(folder, 'charts')} lacks ${missing.names.join(', ')}; ${option}run "helm dependency build ${quotePath(folder)}" first`,
    'missing',
  )
}
