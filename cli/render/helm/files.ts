import {
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { packTar, unpackTar } from 'modern-tar'
import { isInGitFolder } from '#cli/common/gitops/repository.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { type DiskPath, isWithin, joinChild } from '#cli/files/paths.ts'
import { MIB } from '#shared/limits/units.ts'

/** Helm's own limit for an unpacked chart. */
const MAX_CHART_BYTES = 100 * MIB
/** Files and folders. The largest public charts have a few thousand, and links can multiply them. */
const MAX_CHART_ENTRIES = 20_000
/** Folders and archives within each other. This ends a loop of links. */
const MAX_CHART_DEPTH = 32

const PACKED_SUBCHART = /(^|\/)charts\/[^/_.][^/]*\.tgz$/

/** Says why a chart is not rendered. */
export class ChartRefusal extends Error {
  readonly reason: 'refused' | 'missing' | 'unlisted-host' | 'no-helm' | 'helm'

  constructor(message: string, reason: ChartRefusal['reason'] = 'refused') {
    super(message)
    this.reason = reason
  }
}

export interface ChartFile {
  /** The path from the chart's folder, with slashes. */
  name: string
  bytes: Uint8Array
  /** The file in the repository. For a part of an archive, it is the archive. */
  disk: DiskPath
  isPacked: boolean
  /** The contents of a packed subchart. */
  contents?: ChartFile[]
}

/**
 * Reads a chart into memory. Helm later gets a copy, so it sees only what was checked, whatever
 * its version makes of links and archives.
 */
export class ChartReader {
  readonly #repository: string
  readonly #onFolder: (real: string) => void
  #bytesLeft = MAX_CHART_BYTES
  #entriesLeft = MAX_CHART_ENTRIES

  constructor(repository: string, onFolder: (real: string) => void) {
    this.#repository = repository
    this.#onFolder = onFolder
  }

  /** Throws `ChartRefusal`. */
  async read(folder: DiskPath): Promise<ChartFile[]> {
    const files = this.#readEntry(folder, [], new Set())
    return this.#unpackSubcharts(files, 0)
  }

  /** Reads a fetched archive, within the same bounds. Throws `ChartRefusal`. */
  async readPacked(bytes: Uint8Array, disk: DiskPath): Promise<ChartFile[]> {
    return this.#unpackSubcharts(await this.#unpack({ bytes, disk }, 0), 1)
  }

  #readEntry(entry: DiskPath, steps: string[], ignored: ReadonlySet<string>): ChartFile[] {
    try {
      const disk = { ...entry, real: this.#resolve(entry) }
      const stats = statSync(disk.real)
      this.#count(stats.isFile() ? stats.size : 0, steps.length)
      if (stats.isDirectory()) return this.#readFolder(disk, steps, ignored)
      if (!stats.isFile()) throw new ChartRefusal(`${entry.name} is not a regular file`)
      return [{ name: steps.join('/'), bytes: readFileSync(disk.real), disk, isPacked: false }]
    } catch (thrown) {
      if (thrown instanceof ChartRefusal) throw thrown
      throw new ChartRefusal(`cannot read ${entry.name}: ${fileReason(thrown)}`)
    }
  }

  #readFolder(folder: DiskPath, steps: string[], inherited: ReadonlySet<string>): ChartFile[] {
    this.#onFolder(folder.real)
    const entries = readdirSync(folder.real, { withFileTypes: true })
    const hasRules = steps.length === 0 && entries.some(({ name }) => name === '.helmignore')
    const ignored = hasRules ? this.#readIgnored(folder) : inherited
    return entries
      .filter(({ name }) => name !== '.git' && !ignored.has(name))
      .filter((entry) => !(entry.isDirectory() && ignored.has(`${entry.name}/`)))
      .flatMap(({ name }) => this.#readEntry(joinChild(folder, name), [...steps, name], ignored))
  }

  /**
   * Helm applies .helmignore to the copy. Its plain names are applied here too, so that a chart at
   * the top of a project does not bring along node_modules.
   */
  #readIgnored(folder: DiskPath): Set<string> {
    const [file] = this.#readEntry(joinChild(folder, '.helmignore'), ['.helmignore'], new Set())
    const lines = toText(file)
      .split('\n')
      .map((line) => line.trim())
    return new Set(lines.filter((line) => /^[\w.-]+\/?$/.test(line) && line !== '.helmignore'))
  }

  /** A template can print any file of its chart, and .git may hold the token of a CI job. */
  #resolve({ name, real }: DiskPath): string {
    const target = realpathSync.native(real)
    if (!isWithin(target, this.#repository))
      throw new ChartRefusal(`${name} is a link that leaves the repository`)
    if (isInGitFolder(target, this.#repository))
      throw new ChartRefusal(`${name} is a link into .git`)
    return target
  }

  #count(bytes: number, depth: number): void {
    this.#bytesLeft -= bytes
    this.#entriesLeft -= 1
    if (this.#bytesLeft < 0) throw createSizeRefusal()
    if (this.#entriesLeft < 0)
      throw new ChartRefusal(`it has more than ${MAX_CHART_ENTRIES} files and folders`)
    if (depth > MAX_CHART_DEPTH)
      throw new ChartRefusal(
        `it is more than ${MAX_CHART_DEPTH} levels deep, or has a loop of links`,
      )
  }

  async #unpackSubcharts(files: ChartFile[], depth: number): Promise<ChartFile[]> {
    for (const file of files.filter(({ name }) => PACKED_SUBCHART.test(name)))
      file.contents = await this.#unpackSubcharts(await this.#unpack(file, depth), depth + 1)
    return files
  }

  async #unpack(
    { bytes, disk }: Pick<ChartFile, 'bytes' | 'disk'>,
    depth: number,
  ): Promise<ChartFile[]> {
    const entries = await this.#readArchive(bytes).catch((thrown: unknown) => {
      if (thrown instanceof RangeError) throw createSizeRefusal()
      throw new ChartRefusal(`${disk.name} is a damaged archive`)
    })
    return entries.flatMap(({ header, data = new Uint8Array() }) => {
      this.#count(0, depth)
      if (header.type === 'directory') return []
      // Helm drops the first folder, and takes a backslash for a slash.
      const steps = header.name.split(/[\\/]/).slice(1)
      const isPlain = steps.length > 0 && steps.every((step) => !/^\.{0,2}$|\p{Cc}/u.test(step))
      if (header.type === 'file' && isPlain)
        return [{ name: steps.join('/'), bytes: data, disk, isPacked: true }]
      const entry = JSON.stringify(header.name)
      throw new ChartRefusal(`${disk.name} holds ${entry}, which is not a plain file of a chart`)
    })
  }

  async #readArchive(bytes: Uint8Array) {
    const tar = gunzipSync(bytes, { maxOutputLength: this.#bytesLeft })
    this.#bytesLeft -= tar.length
    return unpackTar(tar, { strict: true })
  }
}

function createSizeRefusal(): ChartRefusal {
  return new ChartRefusal(`it is larger than ${MAX_CHART_BYTES / MIB} MiB when unpacked`)
}

/** Decodes a file as Helm does, without a byte order mark. A missing file is empty. */
export function toText(file: ChartFile | undefined): string {
  return new TextDecoder().decode(file?.bytes)
}

/** Lists the files of a chart, with those of its packed subcharts. */
export function withContents(files: readonly ChartFile[]): ChartFile[] {
  return files.flatMap((file) => (file.contents ? withContents(file.contents) : file))
}

/** Edits or drops the files of a chart, also within its packed subcharts. */
export function mapFiles(
  files: readonly ChartFile[],
  edit: (file: ChartFile) => ChartFile | undefined,
): ChartFile[] {
  return files.flatMap((file) =>
    file.contents ? { ...file, contents: mapFiles(file.contents, edit) } : (edit(file) ?? []),
  )
}

export async function writeChart(files: readonly ChartFile[], folder: string): Promise<void> {
  for (const file of files) {
    const target = path.join(folder, file.name)
    mkdirSync(path.dirname(target), { recursive: true })
    writeFileSync(target, await toBytes(file))
  }
}

/** An archive is packed anew, because two tar readers can see different names in a crafted one. */
async function toBytes({ bytes, contents }: ChartFile): Promise<Uint8Array> {
  if (contents === undefined) return bytes
  const entries = contents.map(async (file) => {
    const body = await toBytes(file)
    return { header: { name: `chart/${file.name}`, size: body.length }, body }
  })
  return gzipSync(await packTar(await Promise.all(entries)), { level: 1 })
}
