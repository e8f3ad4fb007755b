import type { Dirent } from 'node:fs'
import { readdir, realpath, stat } from 'node:fs/promises'
import path from 'node:path'
import { unreadable } from './read.ts'

export interface WalkOptions {
  /** True for a file or folder to skip. */
  skips: (entry: Dirent) => boolean
  /** Otherwise a link to a folder is listed like a file. */
  followsLinks: boolean
  /** The error code for a folder that cannot be listed. */
  code: 'CONFIG_INVALID' | 'POLICY_INVALID'
}

/** Lists all files below a folder, sorted by name. */
export function listFiles(folder: string, options: WalkOptions): Promise<string[]> {
  return walk(folder, options, [])
}

/** `above` holds the ancestor folders, to detect link cycles. */
async function walk(
  folder: string,
  options: WalkOptions,
  above: readonly string[],
): Promise<string[]> {
  const refuse = (thrown: unknown) => {
    throw unreadable(folder, options.code, thrown)
  }
  const real = await realpath(folder).catch(refuse)
  if (above.includes(real)) return []
  const entries = await readdir(folder, { withFileTypes: true }).catch(refuse)
  const files: string[][] = []
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    if (options.skips(entry)) continue
    const name = path.join(folder, entry.name)
    const isFollowed = options.followsLinks && entry.isSymbolicLink()
    const type = isFollowed ? await stat(name).catch(() => undefined) : entry
    files.push(type?.isDirectory() ? await walk(name, options, [...above, real]) : [name])
  }
  return files.flat()
}
