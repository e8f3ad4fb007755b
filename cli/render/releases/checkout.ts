import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { toPathFromTop } from '#cli/common/gitops/repository.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { type DiskPath, statIfThere, toDiskPath } from '#cli/files/paths.ts'
import type { SourceGatherer } from '#cli/sources/gather.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import { Refusal, readText, resolveLocal } from '../kustomize/files.ts'
import { type LocalFolder, Skipped } from './install.ts'

/** A git repository as a release names it. */
export interface GitSource {
  /** Empty if it is not known. */
  url: string
  /** Stands for the URL in messages. */
  title?: string
  revision?: string
  /** True for the source that `flux bootstrap` makes. */
  isOwn?: boolean
}

/** The scanned repositories, as far as releases may read them. Methods throw `Refusal`. */
export class Checkout {
  readonly assumptions = new Set<string>()
  readonly #gatherer: SourceGatherer
  readonly #onPath: (absolute: string) => void
  readonly #remotes: Map<string, string[]>

  constructor(gatherer: SourceGatherer, onPath: (absolute: string) => void) {
    this.#gatherer = gatherer
    this.#onPath = onPath
    this.#remotes = new Map(gatherer.repositories.map((each) => [each, listRemotes(each)]))
  }

  /** Finds the checkout of a source that should have this path. Throws `Skipped` if there is none. */
  findTop({ url, title, revision = '', isOwn }: GitSource, written: string): LocalFolder {
    const [address, fromTop] = [toAddress(url), toPathFromTop(written)]
    const all = [...this.#remotes]
    const holders = all.filter(([top]) => statIfThere(path.join(top, fromTop)))
    const certain = [...holders, ...all].find(([, remotes]) => isOwn || remotes.includes(address))
    // A fork or a mirror keeps the name. Without a name, the path decides, but all have a top folder.
    const likely = holders.find(([, remotes]) =>
      remotes.length > 0 && address !== ''
        ? remotes.some((each) => path.posix.basename(each) === path.posix.basename(address))
        : fromTop !== '',
    )
    const [repository] = certain ?? likely ?? []
    const name = address || title || 'the repoURL'
    if (repository === undefined)
      throw new Skipped(
        'other-repository',
        `${name} is not among the scanned repositories; clone it, and add the clone to the scanned paths`,
        `${name} ${fromTop || '.'}`,
      )
    if (!certain) this.assumptions.add(`${name} is the scanned repository`)
    if (!/^(|HEAD|main|master)$/.test(revision))
      this.assumptions.add(`revision ${revision} of ${name} has the scanned files`)
    return { folder: toDiskPath(repository), repository }
  }

  /** True if some scanned repository has this path. */
  holds(fromTop: string): boolean {
    return this.#gatherer.repositories.some((top) => statIfThere(path.join(top, fromTop)))
  }

  listNotices(): ScanNotice[] {
    return [...this.assumptions].map((message) => ({ type: 'assumed', message }))
  }

  /** Throws `Skipped` for a folder that the scan excludes. */
  enter({ repository }: LocalFolder, written: string): LocalFolder {
    const found = resolveLocal(`./${toPathFromTop(written)}`, repository, repository, this.#onPath)
    if (!found.isFolder) throw new Skipped('unsupported-source', `${written} is not a folder`)
    const folder = toDiskPath(found.real)
    if (this.#gatherer.excludesFolder(folder))
      throw new Skipped('unsupported-source', `${folder.name} is excluded from the scan`)
    // Git keeps no other empty folder.
    if (this.#readFolder(folder.real).length === 0)
      throw new Skipped(
        'other-repository',
        `${folder.name} is empty; if it is a submodule, check it out`,
      )
    return { folder, repository }
  }

  has({ folder }: LocalFolder, written: string): boolean {
    const absolute = path.join(folder.real, written)
    this.#onPath(absolute)
    return statIfThere(absolute) !== undefined
  }

  /** `written` starts from the folder, and may lead anywhere in the repository. */
  read({ folder, repository }: LocalFolder, written: string): DiskPath & { text: string } {
    const found = resolveLocal(`./${written}`, folder.real, repository, this.#onPath)
    return { ...toDiskPath(found.real), text: readText(found) }
  }

  /** Lists the paths from a folder, down to a depth. It follows no link. */
  list({ folder }: LocalFolder, depth: number): { files: string[]; folders: string[] } {
    const files: string[] = []
    const folders = ['']
    for (const parent of folders) {
      if (parent !== '' && parent.split('/').length >= depth) break
      for (const entry of this.#readFolder(path.join(folder.real, parent))) {
        if (entry.name === '.git' || entry.name === 'node_modules') continue
        const found = entry.isDirectory() ? folders : files
        found.push(path.posix.join(parent, entry.name))
      }
    }
    return { files: files.sort(), folders: folders.slice(1).sort() }
  }

  #readFolder(real: string) {
    this.#gatherer.watchFolder(real)
    try {
      return readdirSync(real, { withFileTypes: true })
    } catch (thrown) {
      throw new Refusal(`cannot list ${toDiskPath(real).name}: ${fileReason(thrown)}`)
    }
  }
}

/** `host/owner/name`, which is the same over HTTPS and SSH, and has no login. Empty for a path. */
export function toAddress(url: string): string {
  const [, host, rest = ''] =
    /^(?:[a-z+]+:\/\/)?(?:[^/]*@)?([\w.-]+)(?::\d+\/|[:/])([^/?][^?]*)/i.exec(url) ?? []
  if (host === undefined || host.startsWith('.')) return ''
  return `${host}/${rest.replace(/(\.git)?\/?$/, '')}`.toLowerCase()
}

/** In a submodule or a linked worktree, `.git` is a file that names the folder. */
function findGitConfig(repository: string): string {
  function follow(folder: string, name: string): string | undefined {
    const file = path.join(folder, name)
    if (!statIfThere(file)?.isFile()) return undefined
    return path.resolve(folder, readFileSync(file, 'utf8').replace('gitdir:', '').trim())
  }
  const own = follow(repository, '.git') ?? path.join(repository, '.git')
  return path.join(follow(own, 'commondir') ?? own, 'config')
}

function listRemotes(repository: string): string[] {
  try {
    const sections = readFileSync(findGitConfig(repository), 'utf8').split(/^\[/m)
    return sections
      .filter((each) => each.startsWith('remote '))
      .flatMap((each) => toAddress(/^[ \t]*url *= *(\S+)/m.exec(each)?.[1] ?? '') || [])
  } catch {
    return []
  }
}
