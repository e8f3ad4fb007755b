import { type Dirent, readdirSync, realpathSync } from 'node:fs'
import path from 'node:path'
import { AdmissionError } from '#shared/errors.ts'
import { isWithin, statIfThere } from './paths.ts'
import { unreadable } from './read.ts'

export interface WalkOptions {
  /** True for a file or folder to skip. */
  skips: (entry: Dirent) => boolean
  /** A link to a folder is listed like a file, or followed. If it leads back, it is skipped or refused. */
  links: 'list' | 'skip loops' | 'refuse loops'
  listsFolders?: true
  /** The error code for a folder that cannot be listed. */
  code: 'CONFIG_INVALID' | 'POLICY_INVALID'
}

/** Lists all files below a folder, sorted by name. Node's recursive `readdir` never ends in loops of links. */
export function listFiles(root: string, options: WalkOptions): string[] {
  const { skips, links, listsFolders, code } = options
  const files: string[] = []
  const followed = new Set<string>()

  /** `above` holds the real paths of the folders that the walk is in. */
  function enter(folder: string, above: readonly string[]): void {
    const { real, entries } = readFolder(folder, code)
    if (links === 'refuse loops' && above.some((each) => isWithin(each, real))) {
      const message = `${folder} is a link to a folder that contains it, so the files below ${root} have no end: remove the link`
      throw new AdmissionError(code, message)
    }
    if (above.includes(real)) return
    for (const entry of entries.filter((each) => !skips(each))) {
      const name = path.join(folder, entry.name)
      const isLink = links !== 'list' && entry.isSymbolicLink()
      const isFolder = (isLink ? statIfThere(name) : entry)?.isDirectory()
      if (!isFolder || listsFolders) files.push(name)
      // Folders that link to each other have countless paths without a loop, so each link counts once.
      const link = path.join(real, entry.name)
      if (!isFolder || followed.has(link)) continue
      if (isLink && links === 'skip loops') followed.add(link)
      enter(name, [...above, real])
    }
  }

  enter(root, [])
  return files
}

function readFolder(folder: string, code: WalkOptions['code']) {
  try {
    const entries = readdirSync(folder, { withFileTypes: true })
    entries.sort((a, b) => (a.name < b.name ? -1 : 1))
    return { real: realpathSync.native(folder), entries }
  } catch (thrown) {
    throw unreadable(folder, code, thrown)
  }
}
