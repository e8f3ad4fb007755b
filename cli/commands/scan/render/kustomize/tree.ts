import path from 'node:path'
import { canonicalJson } from '#shared/json.ts'
import type { RenderSource } from '#shared/scan/report.ts'
import type { SourceFile } from '../../sources/gather.ts'
import { findKustomizationFiles } from '../../sources/kustomizations.ts'
import {
  type DiskPath,
  isWithin,
  resolveRealPath,
  toDiskPath,
  withSlashes,
} from '../../sources/paths.ts'
import { applyChanges, type FluxKustomization } from './flux.ts'
import { checkKustomization, type Kustomization } from './guard.ts'

/** What the command line led to. */
export interface FoundSources {
  files: readonly SourceFile[]
  kustomizations: readonly DiskPath[]
  /** Kustomization files in the folders above the paths. */
  above: readonly DiskPath[]
  repositories: readonly string[]
}

/** A kustomization that is applied by itself. */
export interface Root {
  from: RenderSource
  /** Equal for two roots that build the same. */
  key: string
  repository: string
  top: Kustomization
  /** `top`, and all that it includes. */
  parts: readonly Kustomization[]
  /** The Flux Kustomization that changes it. */
  flux?: FluxKustomization
}

/** The kustomizations of a scan, and which of them include which. */
export class KustomizationTree {
  /** Those that the scan is about. */
  readonly scanned: Kustomization[]
  readonly #repositories: readonly string[]
  readonly #onPath: (absolute: string) => void
  readonly #checked = new Map<string, Kustomization>()
  readonly #fluxRoots = new Map<string, Root>()
  /** The names that the paths of the command line gave, by real path. */
  readonly #names = new Map<string, string>()
  /** The scanned files and the subfolders that lead to some, by real folder. */
  readonly #children = new Map<string, Set<string>>()

  constructor(found: FoundSources, onPath: (absolute: string) => void) {
    this.#repositories = found.repositories.toSorted((a, b) => a.length - b.length)
    this.#onPath = onPath
    for (const { name, real } of found.files) if (real) this.#add(real, name)
    const folders = found.kustomizations.map((each) => this.#addKustomization(each))
    this.scanned = [...new Set(folders)].map((folder) => this.#get(folder))
    // A patch that the command line names by itself is still a patch.
    const used = new Set(listFiles(this.listParts(this.scanned)))
    for (const file of found.above) {
      const above = this.#get(resolveRealPath(path.dirname(file.absolute)))
      const own = listFiles([above]).filter((real) => this.#names.has(real) && !used.has(real))
      if (!above.isChanging || own.length === 0) continue
      this.#addKustomization(file)
      this.scanned.push(above)
      for (const real of own) used.add(real)
    }
  }

  nameOf(real: string): string {
    return this.#names.get(real) ?? toDiskPath(real).name
  }

  /** Lists kustomizations with all that they include, each once. `enters` can stop at one. */
  listParts(
    tops: readonly Kustomization[],
    enters: (part: Kustomization) => boolean = () => true,
  ): Kustomization[] {
    const parts = new Set(tops.filter(enters))
    for (const { includes } of parts)
      for (const part of includes.map((folder) => this.#get(folder)))
        if (enters(part)) parts.add(part)
    return [...parts]
  }

  /** The paths of Flux, and what nothing else includes. `elsewhere` has the other paths of Flux. */
  findRoots(flux: readonly FluxKustomization[]): { roots: Root[]; elsewhere: FluxKustomization[] } {
    // A source is this repository if one of its paths is here. Every repository has the path "./".
    const local = new Set(
      flux.filter((each) => each.path && this.#findFolder(each)).map(({ source }) => source),
    )
    const elsewhere: FluxKustomization[] = []
    const applied = new Set<Root>()
    for (const each of flux) {
      const isLocal = local.has(each.source) || each.source === 'GitRepository/flux-system'
      const folder = isLocal ? this.#findFolder(each) : undefined
      const root = folder === undefined ? undefined : this.#toFluxRoot(folder, each)
      if (folder === undefined) elsewhere.push(each)
      else if (root) applied.add(root)
    }
    const tops = [...applied].map(({ top }) => top)
    const own = this.scanned.filter(({ isComponent }) => !isComponent)
    const below = [...own, ...tops].flatMap(({ includes }) =>
      includes.map((each) => this.#get(each)),
    )
    const included = new Set([...tops, ...this.listParts(below)].map(({ folder }) => folder))
    const configs = this.listParts([...this.scanned, ...tops]).flatMap((each) => each.configFolders)
    const covered = new Set([...configs, ...this.listParts(tops).map(({ folder }) => folder)])
    const roots = [...applied]
    // The second half finds kustomizations that include each other, which would all go unseen.
    for (const top of [...own.filter(({ folder }) => !included.has(folder)), ...own]) {
      if (covered.has(top.folder)) continue
      const root = this.#toRoot(top, top.folder)
      for (const { folder } of root.parts) covered.add(folder)
      roots.push(root)
    }
    return { roots, elsewhere }
  }

  /** A refused kustomization that only lists others does not keep those from being built. */
  withSoundParts(roots: readonly Root[]): Root[] {
    const all = new Map(roots.map((root) => [root.key, root]))
    for (const { top } of roots.filter(isRefused)) {
      const listing = this.listParts([top], ({ isChanging }) => !isChanging)
      for (const folder of listing.flatMap(({ includes }) => includes)) {
        const part = this.#get(folder)
        if (all.has(folder) || !part.isChanging || part.isComponent) continue
        const root = this.#toRoot(part, folder)
        if (!isRefused(root)) all.set(folder, root)
      }
    }
    return [...all.values()]
  }

  #findFolder(flux: FluxKustomization): string | undefined {
    return this.#repositories
      .map((repository) => resolveRealPath(path.join(repository, flux.path)))
      .find((folder) => this.#children.has(folder) && this.#findRepository(folder))
  }

  /** Returns undefined for a folder of files that Flux applies as they are. */
  #toFluxRoot(folder: string, flux: FluxKustomization): Root | undefined {
    const isChanging = Object.keys(flux.changes).length > 0
    const hasFile = findKustomizationFiles(folder).length > 0
    if (hasFile ? !this.#children.get(folder)?.has(this.#get(folder).file) : !isChanging)
      return undefined
    const key = isChanging ? `${folder}\0${canonicalJson(flux.changes)}` : folder
    let root = this.#fluxRoots.get(key)
    if (root === undefined && isChanging) {
      const top = checkKustomization(folder, this.#getScope(folder), (written) =>
        applyChanges(written ?? { resources: this.#listResources(folder) }, flux.changes, folder),
      )
      root = { ...this.#toRoot(top, key), flux }
      if (!hasFile) root.from.file = this.nameOf(folder)
    }
    root ??= this.#toRoot(this.#get(folder), key)
    this.#fluxRoots.set(key, root)
    return root
  }

  /** Without a kustomization file, Flux takes every manifest and kustomization below the path. */
  #listResources(top: string, folder = top): string[] {
    return [...(this.#children.get(folder) ?? [])].flatMap((child) => {
      const isFolder = this.#children.has(child)
      if (isFolder && findKustomizationFiles(child).length === 0)
        return this.#listResources(top, child)
      return isFolder || /\.ya?ml$/.test(child) ? `./${withSlashes(path.relative(top, child))}` : []
    })
  }

  #toRoot(top: Kustomization, key: string): Root {
    const [name, file] = [this.nameOf(top.folder), this.nameOf(top.file)]
    const { repository } = this.#getScope(top.folder)
    const parts = this.listParts([top])
    return { from: { type: 'kustomization', name, file }, key, repository, top, parts }
  }

  #get(folder: string): Kustomization {
    let checked = this.#checked.get(folder)
    if (checked === undefined) {
      checked = checkKustomization(folder, this.#getScope(folder))
      this.#checked.set(folder, checked)
    }
    return checked
  }

  /** A folder behind a link may be in no repository. The guard then refuses it. */
  #getScope(folder: string) {
    const repository = this.#findRepository(folder) ?? this.#repositories[0] ?? path.resolve()
    return { repository, onPath: this.#onPath }
  }

  #findRepository(folder: string): string | undefined {
    return this.#repositories.find((each) => isWithin(folder, each))
  }

  #addKustomization({ name, absolute }: DiskPath): string {
    const folder = resolveRealPath(path.dirname(absolute))
    this.#names.set(folder, path.posix.dirname(name))
    this.#add(path.join(folder, path.basename(absolute)), name)
    return folder
  }

  #add(real: string, name: string): void {
    this.#names.set(real, name)
    for (let child = real; child !== path.dirname(child); child = path.dirname(child)) {
      const siblings = this.#children.get(path.dirname(child))
      if (siblings) return void siblings.add(child)
      this.#children.set(path.dirname(child), new Set([child]))
    }
  }
}

export function isRefused({ parts }: Root): boolean {
  return parts.some(({ refusals }) => refusals.length > 0)
}

/** The real paths of the files that kustomizations name, in any role or in one. */
export function listFiles(parts: readonly Kustomization[], role?: 'resource' | 'patch'): string[] {
  return parts.flatMap(({ files }) =>
    files.filter((file) => role === undefined || file.role === role).map(({ real }) => real),
  )
}
