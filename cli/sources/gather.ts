import path from 'node:path'
import {
  findKustomizationsAbove,
  isKustomization,
  isLinkedKustomization,
} from '#cli/common/gitops/kustomizations.ts'
import { findRepository, isInRepository } from '#cli/common/gitops/repository.ts'
import type { Io } from '#cli/common/io.ts'
import type { DiskWatch } from '#cli/common/watch.ts'
import { isNoPolicyByName } from '#cli/config/left-out.ts'
import { type DiskPath, isWithin, resolveRealPath, statIfThere } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import { hasManifests, isStrayFile, isToolFile, KUSTOMIZATION } from '#cli/files/tool-files.ts'
import type { ScanFile, SkippedRelease } from '#shared/tools/scan/input.ts'
import { ChartFinder, type ChartOption } from './charts.ts'
import { Exclusions, IGNORE_FILE } from './exclusions.ts'
import { PassedOver } from './omissions.ts'
import { findOtherTool } from './other-tools.ts'
import { SourceReader } from './reader.ts'
import { findSourceFiles, getPrecision, parseRoot, type SourceRoot } from './walk.ts'

const OUTSIDE_LINK =
  'it is behind a link that leaves the repository, which --render does not follow'

/** If two roots match a file equally well, the earlier role gets it. */
const ROLES = ['files', 'policies', 'old'] as const
type Role = (typeof ROLES)[number]

export interface SourceFile extends ScanFile {
  /** If false, its name is a path. */
  isPiped?: true
  /** The path with links resolved, if it is a file on disk. */
  real?: string
}

interface Settings {
  exclude: readonly string[]
  /** Files and folders that another part of the scan reads. */
  reserved: readonly string[]
  outputs: readonly string[]
  values: readonly ChartOption[]
  watch: DiskWatch | undefined
  /** Under `--render` the files may be a stranger's, so links must stay in the repository. */
  refusesOutsideLinks: boolean
}

/** Reads the files that the command line names. */
export class SourceGatherer {
  readonly omissions = new PassedOver()
  /** The kustomization files among the scanned paths. */
  readonly kustomizations: DiskPath[] = []
  readonly charts: ChartFinder
  readonly skippedFiles = new Map<string, SkippedRelease>()
  /** The real paths of the repositories that hold the scanned paths. */
  readonly repositories: string[] = []
  /** The real folder of each scanned path. */
  readonly #folders = new Set<string>()
  readonly #reader: SourceReader
  readonly #exclusions: Exclusions
  readonly #reserved: string[]
  readonly #outputs: Set<string>
  readonly #watch: DiskWatch | undefined
  readonly #refusesOutsideLinks: boolean
  readonly #hidden = new Set<DiskPath>()
  /** The real paths of the files that were left to Helm. */
  readonly #chartParts = new Set<string>()
  /** By real path. */
  readonly #claims = new Map<string, { role: Role; root: SourceRoot }>()
  readonly #read: { role: Role; root: SourceRoot; read: TextFile[] }[] = []

  constructor(io: Io, settings: Settings) {
    const { exclude, reserved, outputs, values, watch } = settings
    this.#refusesOutsideLinks = settings.refusesOutsideLinks
    this.#reader = new SourceReader(io, this.omissions)
    this.#exclusions = new Exclusions(exclude, (file) => watch?.file(file))
    this.charts = new ChartFinder(this.#exclusions, values)
    this.#reserved = reserved.map(resolveRealPath)
    this.#outputs = new Set(outputs.map(resolveRealPath))
    this.#watch = watch
  }

  /** A file goes to the most specific path, so `. -p policies` and `app -p .` both work. */
  async gather(paths: Record<Role, readonly string[]>): Promise<Record<Role, SourceFile[]>> {
    const parts: { role: Role; root: SourceRoot; found: SourceFile[] }[] = []
    for (const role of ROLES) {
      for (const typed of new Set(paths[role]))
        parts.push({ role, root: await parseRoot(typed), found: [] })
    }
    for (const part of parts.toSorted((a, b) => getPrecision(b.root) - getPrecision(a.root))) {
      const { root, role } = part
      part.found = root.type === 'stream' ? await this.#piped(root, role) : this.#stored(root, role)
    }
    const of = (role: Role) => parts.flatMap((part) => (part.role === role ? part.found : []))
    return { files: of('files'), policies: of('policies'), old: of('old') }
  }

  /** Every file that was read for a role, by its folder or that of its glob. A named file stands alone. */
  listRead(role: Role): { where: string; read: TextFile[]; isGlob?: boolean }[] {
    return this.#read
      .filter((each) => each.role === role)
      .flatMap(({ root, read }) =>
        root.type === 'folder' || root.type === 'glob'
          ? [{ where: root.name || '.', read, isGlob: root.type === 'glob' }]
          : read.map((each) => ({ where: each.file, read: [each] })),
      )
  }

  /** Reads the hidden folders that `gather` has skipped, if they turn out to be applied. */
  async gatherHidden(isApplied: (real: string) => boolean): Promise<SourceFile[]> {
    const found: SourceFile[][] = []
    for (const folder of this.#hidden) {
      if (!isApplied(folder.real)) continue
      this.omissions.forget('hidden or installed', folder.name)
      found.push(this.#stored({ ...(await parseRoot(folder.name)), isOptional: true }, 'files'))
    }
    return found.flat()
  }

  /** A kustomization in a folder above a path may use a file there as a patch, or change it. */
  findKustomizationsAbove(): DiskPath[] {
    return findKustomizationsAbove(this.#folders, this.repositories).filter(
      ({ absolute, real }) => !this.#claims.has(real) && !this.#exclusions.has(absolute, false),
    )
  }

  /** True for a file that was found, also if it is not scanned, and for one that is excluded. */
  isSeen(real: string): boolean {
    return (
      (this.#claims.has(real) && !this.#chartParts.has(real)) ||
      this.#reserved.some((each) => isWithin(real, each)) ||
      this.#exclusions.has(real, false)
    )
  }

  /** True for an excluded file that a tool has read. It is named in the notice. */
  exclude({ absolute, name }: DiskPath): boolean {
    const isExcluded = this.#exclusions.has(absolute, false)
    if (isExcluded) this.omissions.pass('excluded', name)
    return isExcluded
  }

  /** True if a folder is excluded, or the chart or kustomization in it. */
  excludesFolder({ absolute }: DiskPath): boolean {
    return ['', 'templates', 'Chart.yaml', 'kustomization.yaml'].some((name) => {
      const stats = statIfThere(path.join(absolute, name))
      return stats && this.#exclusions.has(path.join(absolute, name), stats.isDirectory())
    })
  }

  /** Watches every file of a folder that a tool reads. */
  watchFolder(real: string): void {
    this.#watch?.folder(
      real,
      (name) => name !== '.git' && !this.#outputs.has(path.join(real, name)),
    )
  }

  #addFolder({ type, absolute }: SourceRoot): void {
    const folder = type === 'file' ? path.dirname(absolute) : absolute
    const real = resolveRealPath(folder)
    if (this.#folders.has(real)) return
    this.#folders.add(real)
    const repository = findRepository(folder)
    if (!this.repositories.includes(repository)) this.repositories.push(repository)
  }

  async #piped(root: SourceRoot, role: Role): Promise<SourceFile[]> {
    const text = await this.#reader.stream(root)
    if (text === undefined || this.#isEmpty(root, text)) return []
    this.#read.push({ role, root, read: [{ file: root.name, text }] })
    return [{ name: root.name, text, isPiped: true }]
  }

  #stored(root: SourceRoot, role: Role): SourceFile[] {
    this.#watch?.file(root.absolute)
    if (role === 'files') this.#addFolder(root)
    const read: TextFile[] = []
    this.#read.push({ role, root, read })
    return this.#filesOf(root, role).flatMap((file) => {
      if (!this.#claimManifest(file, root, role)) return []
      if (file.real !== file.absolute) this.#watch?.file(file.real)
      const text = this.#reader.file(file)
      if (text === undefined) return []
      read.push({ file: file.name, text })
      if (role === 'files' && isKustomization(file.name, text)) {
        this.kustomizations.push(file)
        if (isToolFile('kustomization.yaml', text)) return []
      }
      const isNeeded = root.type === 'file' && role !== 'files'
      const isLeftOut = isNeeded ? this.#isEmpty(file, text) : this.#isOther(file, text, root)
      if (isLeftOut && role === 'files' && this.#skipForTool(file.name, text))
        this.omissions.forget('not manifests', file.name)
      return isLeftOut ? [] : [{ name: file.name, text, real: file.real }]
    })
  }

  #filesOf(root: SourceRoot, role: Role): DiskPath[] {
    // A folder that is excluded from the scan can still be given as policies.
    const isExempt = role !== 'files' && this.#exclusions.has(root.absolute, root.type !== 'file')
    let hasExcluded = false
    const repository = this.#refusesOutsideLinks ? findRepository(root.absolute) : undefined
    const isExcluded = ({ absolute, name, real }: DiskPath, isFolder: boolean) => {
      if (isExempt || !this.#exclusions.has(absolute, isFolder)) {
        const isOutside = repository !== undefined && !isInRepository(real, repository)
        if (isOutside) this.omissions.unreadable(name, new Error(OUTSIDE_LINK))
        return isOutside
      }
      this.omissions.pass('excluded', name)
      hasExcluded ||= !isFolder || root.type === 'folder'
      return true
    }
    if (root.type === 'file') return statIfThere(root.real) && isExcluded(root, false) ? [] : [root]
    const files = findSourceFiles(root, {
      omissions: this.omissions,
      isMissed: (name) => role === 'policies' && !name.startsWith('.') && !isNoPolicyByName(name),
      isExcluded,
      onMisnamed: ({ name }) => {
        if (role !== 'files' || !this.#skipForTool(name))
          this.omissions.pass('not .yaml, .yml or .json', name)
      },
      onHidden: (folder) => {
        this.omissions.pass('hidden or installed', folder.name)
        if (role === 'files') this.#hidden.add(folder)
      },
      onLink: ({ real }) => this.#watch?.file(real),
      onFolder: ({ real }, wants) =>
        this.#watch?.folder(
          real,
          (name) =>
            name === IGNORE_FILE || (wants(name) && !this.#outputs.has(path.join(real, name))),
        ),
    })
    const isReported = this.omissions.isUnreadable(root.name) || (hasExcluded && role === 'files')
    if (files.length === 0 && !isReported && !root.isOptional) {
      const lack = root.type === 'glob' ? 'matches no file' : 'has no .yaml, .yml or .json file'
      this.omissions.addError(`${root.typed} ${lack}${hasExcluded ? ' that is not excluded' : ''}`)
    }
    return files
  }

  /** False for a file that is read elsewhere. */
  #claim({ name, real }: DiskPath, root: SourceRoot, role: Role): boolean {
    const earlier = this.#claims.get(real)
    // A kustomization that is linked into a second folder means the files of that one.
    if (earlier?.role === role) return role === 'files' && isLinkedKustomization(name)
    // `app --old app` applies what is already stored.
    const isBoth = earlier && role === 'old' && getPrecision(earlier.root) === getPrecision(root)
    const isFree = (!earlier || isBoth) && !this.#reserved.some((each) => isWithin(real, each))
    if (isFree) this.#claims.set(real, { role, root })
    else if (role === 'files') this.omissions.pass('used by the scan', name)
    return isFree === true
  }

  /** As `#claim`, but also false for a part of a chart. */
  #claimManifest(file: DiskPath, root: SourceRoot, role: Role): boolean {
    // A values file leads to its chart even if `--values` has reserved it.
    const isPart = role === 'files' && this.charts.take(file, root)
    if (!this.#claim(file, root, role)) return false
    if (isPart) this.#chartParts.add(file.real)
    if (isPart) this.omissions.pass('parts of a chart, which only Helm reads', file.name)
    return role === 'files' ? !isPart : !this.#isTemplate(file)
  }

  /** Only the scanned paths are rendered, not those of `--policies` and `--old`. */
  #isTemplate(file: DiskPath): boolean {
    const name = this.charts.getChartOfTemplate(file)
    if (name === undefined) return false
    this.omissions.addError(
      `${name} is a Helm chart, whose templates must be rendered first: save the output of "helm template ${name}" and name that file, or leave them out with --exclude '${path.posix.join(name, '**/templates')}'`,
    )
    return true
  }

  /** An output file that contains manifests stays an input, so it is not overwritten. */
  #isOther({ name, real }: DiskPath, text: string, root: SourceRoot): boolean {
    // A file that the command line names is meant as a manifest, unless a known tool owns it.
    const isOther =
      root.type === 'file' ? isToolFile(name, text) : isStrayFile(path.posix.basename(name), text)
    if (this.#outputs.has(real) && !hasManifests(text))
      this.omissions.pass('used by the scan', name)
    else if (!isOther) return false
    else if (KUSTOMIZATION.test(name))
      this.omissions.pass('not built: pipe in the output of kustomize build', name)
    else this.omissions.pass('not manifests', name)
    return true
  }

  #skipForTool(name: string, text?: string): boolean {
    const skipped = findOtherTool(name, text)
    if (skipped) this.skippedFiles.set(name, skipped)
    return skipped !== undefined
  }

  /** A failed helm or kubectl prints nothing, so empty input must not pass. */
  #isEmpty({ name }: DiskPath, text: string): boolean {
    const isEmpty = !/\S/.test(text)
    if (isEmpty) this.omissions.addError(`${name} is empty`)
    return isEmpty
  }
}
