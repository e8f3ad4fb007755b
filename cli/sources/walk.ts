import { type Dirent, readdirSync, type Stats } from 'node:fs'
import path from 'node:path'
import { MANIFEST_NAME, STDIN } from '#cli/common/input.ts'
import {
  type DiskPath,
  isStream,
  isWithin,
  joinChild,
  resolveRealPath,
  statIfThere,
  toDiskPath,
  withSlashes,
} from '#cli/files/paths.ts'
import type { PassedOver } from './omissions.ts'

/**
 * The files by which Go, Composer and Python mark a folder of installed packages. Its name is not
 * enough, since people also keep manifests that they apply in `vendor` or `env`.
 */
const INSTALLER_FILES = new Map([
  ['vendor', ['modules.txt', 'composer/installed.json']],
  ['venv', ['pyvenv.cfg']],
  ['env', ['pyvenv.cfg']],
])

/** One path of the command line. For a glob, the folder before its first wildcard. */
export interface SourceRoot extends DiskPath {
  typed: string
  /** A missing path counts as a file. */
  type: 'file' | 'stream' | 'folder' | 'glob'
  /** True if it may hold no file. */
  isOptional?: true
  /** Whether to take a file, or to enter a folder, that is these steps below the root. */
  wants(steps: readonly string[], isFolder: boolean): boolean
}

interface Guide {
  omissions: PassedOver
  /** True if skipping this file needs a notice. Names with `.yaml.` always get one. */
  isMissed(name: string): boolean
  isExcluded(entry: DiskPath, isFolder: boolean): boolean
  /** Called for a file that is skipped for its name, and needs a notice. */
  onMisnamed(file: DiskPath): void
  /** Called for a hidden folder or one of installed packages, which is not entered. */
  onHidden(folder: DiskPath): void
  /** Called before a folder is listed, with a filter for its file names. */
  onFolder(folder: DiskPath, wants: (name: string) => boolean): void
  /** Called for a link to a folder, because watching the folder would miss the link's removal. */
  onLink(link: DiskPath): void
}

/**
 * Lists the files of a folder or a glob by name, then those behind links, so that a file is found
 * under its own name first. It is synchronous, which is much faster than a promise per call.
 */
export function findSourceFiles(root: SourceRoot, guide: Guide): DiskPath[] {
  const { omissions } = guide
  const files: DiskPath[] = []
  const entered = new Set<string>()
  const links: { link: DiskPath; steps: string[] }[] = []

  function enter(folder: DiskPath, steps: string[]): void {
    // A glob match depends on the path to a folder, so each link to the folder is followed.
    const key = root.type === 'glob' ? `${folder.real}\0${steps.at(-1)}` : folder.real
    if (entered.has(key)) return
    entered.add(key)
    guide.onFolder(folder, (name) => root.wants([...steps, name], false))
    for (const entry of getEntries(folder, omissions)) {
      const child = joinChild(folder, entry.name)
      if (entry.isSymbolicLink()) links.push({ link: child, steps: [...steps, entry.name] })
      else visit(child, [...steps, entry.name], entry)
    }
  }

  function visit(entry: DiskPath, steps: string[], type: Dirent | Stats | undefined): void {
    const isFolder = type?.isDirectory() ?? false
    const name = steps.at(-1) ?? ''
    // Emacs locks a file with a dangling link.
    if (name === '.git' || name.startsWith('.#')) return
    const isWanted = root.wants(steps, isFolder)
    const isMisnamed = root.type === 'folder' && (/\.ya?ml\./i.test(name) || guide.isMissed(name))
    if (!(isWanted || isMisnamed) || guide.isExcluded(entry, isFolder)) return
    if (!isWanted) guide.onMisnamed(entry)
    else if (isFolder && isAside(name, entry, root)) guide.onHidden(entry)
    else if (isFolder) enter(entry, steps)
    else if (type === undefined || type.isFile()) files.push(entry)
    else omissions.pass('not manifests', entry.name)
  }

  if (statIfThere(root.real)) enter(root, [])
  for (const { link, steps } of links) {
    const real = resolveRealPath(link.absolute)
    const type = statIfThere(real)
    const isLoop = type?.isDirectory() && (isWithin(link.real, real) || isWithin(root.real, real))
    if (type?.isDirectory()) guide.onLink(link)
    if (!isLoop) visit({ ...link, real }, steps, type)
  }
  return files
}

/** True for a folder that is entered only if the command line spells its name. */
function isAside(name: string, folder: DiskPath, { type, typed }: SourceRoot): boolean {
  const isSpelled = type === 'glob' && typed.split(/[/{},]/).includes(name)
  return (name.startsWith('.') || isInstalled(name, folder)) && !isSpelled
}

function isInstalled(name: string, { real }: DiskPath): boolean {
  const marks = INSTALLER_FILES.get(name) ?? []
  return name === 'node_modules' || marks.some((mark) => statIfThere(path.join(real, mark)))
}

function getEntries(folder: DiskPath, omissions: PassedOver): Dirent[] {
  try {
    return readdirSync(folder.real, { withFileTypes: true }).sort((a, b) =>
      a.name < b.name ? -1 : 1,
    )
  } catch (thrown) {
    omissions.unreadable(folder.name, thrown)
    return []
  }
}

export function isStdin(typed: string): boolean {
  return typed === '-' || typed === '/dev/stdin'
}

export async function parseRoot(typed: string): Promise<SourceRoot> {
  const wants = isManifestOrFolder
  if (isStdin(typed)) return { typed, type: 'stream', name: STDIN, absolute: '-', real: '-', wants }
  const stats = statIfThere(typed)
  // An existing file is taken literally, even if its name looks like a glob.
  const glob = stats === undefined ? await getGlob(typed) : undefined
  const type = isStream(stats) ? 'stream' : stats?.isDirectory() ? 'folder' : 'file'
  return glob ?? { ...toDiskPath(typed), typed, type, wants }
}

function isManifestOrFolder(steps: readonly string[], isFolder: boolean): boolean {
  const name = steps.at(-1) ?? ''
  return isFolder || MANIFEST_NAME.test(name) || name === 'Kustomization'
}

async function getGlob(typed: string): Promise<SourceRoot | undefined> {
  const { default: picomatch } = await import('picomatch')
  const { base, glob, isGlob } = picomatch.scan(withSlashes(typed), { nonegate: true })
  if (!isGlob) return undefined
  const matches = picomatch(glob, { dot: true, nonegate: true, posix: true })
  const depth = glob.includes('**') ? Number.POSITIVE_INFINITY : glob.split('/').length
  const matchesFolder = (name: string) => matches(name) || matches(`${name}/`)
  // `*.tpl` matches such files, but `*` does not match a README.
  const hasExtension = /[^.*]/.test(path.extname(glob))

  function wants(steps: readonly string[], isFolder: boolean): boolean {
    const isUsual = isManifestOrFolder(steps, isFolder)
    if (isFolder && steps.length < depth) return true
    if (matches(steps.join('/'))) return isUsual || hasExtension
    // A folder that matches is scanned whole, as when a shell expands the glob.
    const folders = isFolder ? steps : steps.slice(0, -1)
    return isUsual && folders.some((_, last) => matchesFolder(folders.slice(0, last + 1).join('/')))
  }
  return { ...toDiskPath(base.replaceAll(/\\(.)/g, '$1') || '.'), typed, type: 'glob', wants }
}

/** Returns a higher number for a more specific root. */
export function getPrecision({ type, real }: SourceRoot): number {
  if (type === 'file' || type === 'stream') return Number.MAX_SAFE_INTEGER
  return 2 * real.split(path.sep).length + (type === 'glob' ? 1 : 0)
}
