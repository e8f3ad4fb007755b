import path from 'node:path'
import { findKustomizationFiles, hasUnscannedManifests } from '#cli/common/gitops/kustomizations.ts'
import {
  type DiskPath,
  isWithin,
  resolveRealPath,
  toDiskPath,
  withSlashes,
} from '#cli/files/paths.ts'
import type { SourceFile } from '#cli/sources/gather.ts'
import { canonicalJson, type JsonObject } from '#shared/json.ts'
import type { RenderSource } from '#shared/tools/scan/report.ts'
import { type ArgoPath, applyOverrides } from './argo.ts'
import { applyChanges, type FluxKustomization } from './flux.ts'
import type { FluxPath } from './flux-paths.ts'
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
  /** Equal for two roots that apply the same objects. */
  key: string
  /** Equal for two roots that differ at most in what `substituteFrom` sets. */
  buildKey: string
  repository: string
  top: Kustomization
  /** `top`, and all that it includes. */
  parts: readonly Kustomization[]
  /** The Flux Kustomization that changes it. */
  flux?: FluxKustomization
}

export interface FoundRoots {
  roots: Root[]
  /** The real paths of files that Flux or Argo CD applies as they are. */
  plain: Set<string>
  /** The roots that Flux or Argo CD applies. */
  applied: ReadonlySet<Root>
  /** The files and roots that Flux applies, as opposed to Argo CD. */
  byFlux: ReadonlySet<string | Root>
  paths: readonly FluxPath[]
  /** The keys of the roots and the real paths of the files that Flux applies, by `holder`. */
  targets: Map<string, string[]>
}

/** The kustomizations of a scan, and which of them include which. */
export class KustomizationTree {
  /** Those that the scan is about. */
  readonly scanned: Kustomization[]
  readonly #repositories: readonly string[]
  readonly #onPath: (absolute: string) => void
  readonly #checked = new Map<string, Kustomization>()
  /** The roots that Flux or Argo CD applies, by key. */
  readonly #applied = new Map<string, Root>()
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

  /** The paths of Flux and Argo CD, and what nothing else includes. */
  findRoots(paths: readonly FluxPath[], argo: readonly ArgoPath[]): FoundRoots {
    const applied = new Set<Root>()
    const plain = new Set<string>()
    const targets = new Map<string, string[]>()
    const apply = (target: Root | string, holder = '') => {
      if (typeof target === 'string') plain.add(target)
      else applied.add(target)
      targets.getOrInsert(holder, []).push(typeof target === 'string' ? target : target.key)
    }
    const applyUnchanged = (folder: string, isRecursive: boolean, holder?: string) => {
      for (const real of this.#listApplied(folder, isRecursive)) {
        if (!this.#children.has(real)) apply(real, holder)
        else if (this.#isScanned(real) && !this.#get(real).isComponent)
          apply(this.#toUnchangedRoot(real), holder)
      }
    }
    for (const { flux, folder } of paths) {
      if (folder === undefined || !this.#children.has(folder)) continue
      if (Object.keys(flux.changes).length === 0) applyUnchanged(folder, true, flux.holder)
      else if (!hasKustomization(folder) || this.#isScanned(folder))
        apply(this.#toFluxRoot(folder, flux), flux.holder)
    }
    const byFlux = new Set([...plain, ...applied])
    for (const each of argo) {
      const folder = this.#findFolder(each)
      if (folder !== undefined) applyUnchanged(folder, each.isRecursive)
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
    return { roots, plain, applied, byFlux, paths, targets }
  }

  /** True if a folder has scanned files, and Flux would apply none in it that the scan has not seen. */
  isWhole(folder: string, isSeen: (real: string) => boolean): boolean {
    if (!this.#children.has(folder)) return false
    return hasKustomization(folder)
      ? this.#isScanned(folder)
      : !hasUnscannedManifests(folder, isSeen)
  }

  /** The root that an Application builds, also outside the scanned paths. */
  toArgoRoot(folder: string, overrides: JsonObject): Root {
    if (Object.keys(overrides).length === 0) return this.#toRoot(this.#get(folder), folder)
    const top = checkKustomization(folder, this.#getScope(folder), (written = {}) =>
      applyOverrides(written, overrides, folder),
    )
    return this.#toRoot(top, `${folder}\0\0${canonicalJson(overrides)}`)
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

  /**
   * For a root that is not built, lists the parts that the scan misses entirely: their files are
   * neither scanned as written nor built separately.
   */
  listHiddenParts(root: Root): Kustomization[] {
    const listing = this.listParts([root.top], ({ isChanging }) => !isChanging)
    const sound = this.withSoundParts([root]).slice(1)
    const seen = new Set([...listing, ...sound.flatMap(({ parts }) => parts)])
    return root.parts.filter((part) => !seen.has(part))
  }

  #findFolder({ path: fromTop }: { path: string }): string | undefined {
    return this.#repositories
      .map((repository) => resolveRealPath(path.join(repository, fromTop)))
      .find((folder) => this.#children.has(folder) && this.#findRepository(folder))
  }

  /** False if the kustomization of this folder is excluded. */
  #isScanned(folder: string): boolean {
    return this.#children.get(folder)?.has(this.#get(folder).file) === true
  }

  #toUnchangedRoot(folder: string): Root {
    return this.#applied.getOrInsertComputed(folder, () => this.#toRoot(this.#get(folder), folder))
  }

  #toFluxRoot(folder: string, flux: FluxKustomization): Root {
    const buildKey = `${folder}\0${canonicalJson(flux.changes)}`
    const { values, hasOthers } = flux.variables ?? {}
    const key = buildKey + (values ? JSON.stringify([hasOthers, ...values]) : '')
    const known = this.#applied.get(key)
    if (known) return known
    const listResources = () =>
      this.#listApplied(folder, true).map((real) => `./${withSlashes(path.relative(folder, real))}`)
    const top = checkKustomization(folder, this.#getScope(folder), (written) =>
      applyChanges(written ?? { resources: listResources() }, flux.changes, folder),
    )
    const root = { ...this.#toRoot(top, buildKey), key, flux }
    if (!hasKustomization(folder)) root.from.file = this.nameOf(folder)
    this.#applied.set(key, root)
    return root
  }

  /** The folder itself if it has a kustomization, or else the manifests and kustomizations in it. */
  #listApplied(folder: string, isRecursive: boolean): string[] {
    if (hasKustomization(folder)) return [folder]
    return [...(this.#children.get(folder) ?? [])].flatMap((child) => {
      if (this.#children.has(child)) return isRecursive ? this.#listApplied(child, true) : []
      return /\.ya?ml$/.test(child) ? child : []
    })
  }

  #toRoot(top: Kustomization, key: string): Root {
    const [name, file] = [this.nameOf(top.folder), this.nameOf(top.file)]
    const { repository } = this.#getScope(top.folder)
    const parts = this.listParts([top])
    return {
      from: { type: 'kustomization', name, file },
      key,
      buildKey: key,
      repository,
      top,
      parts,
    }
  }

  #get(folder: string): Kustomization {
    return this.#checked.getOrInsertComputed(folder, () =>
      checkKustomization(folder, this.#getScope(folder)),
    )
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

function hasKustomization(folder: string): boolean {
  return findKustomizationFiles(folder).length > 0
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
