import path from 'node:path'
import { MANIFEST_NAME, STDIN } from '#cli/common/input.ts'
import { type DiskPath, isStream, statIfThere, toDiskPath, withSlashes } from './paths.ts'

/** One path of the command line. For a glob, the folder before its first wildcard. */
export interface SourceRoot extends DiskPath {
  typed: string
  /** A missing path counts as a file. */
  type: 'file' | 'stream' | 'folder' | 'glob'
  /** Whether to take a file, or to enter a folder, that is these steps below the root. */
  wants(steps: readonly string[], isFolder: boolean): boolean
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
  return isFolder || MANIFEST_NAME.test(steps.at(-1) ?? '')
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
