import { randomUUID } from 'node:crypto'
import type { Stats } from 'node:fs'
import {
  chmod,
  chown,
  lstat,
  mkdir,
  readFile,
  realpath,
  rename,
  rm,
  stat,
  writeFile,
} from 'node:fs/promises'
import path from 'node:path'
import { AdmissionError } from '#shared/errors.ts'
import { decodeText, encodeLike } from './encoding.ts'
import { fileReason } from './file-reason.ts'

export interface NewContent {
  file: string
  content: string | Uint8Array | Iterable<string>
  /** Defaults to the existing file's mode. */
  mode?: number
}

interface Scratch {
  from: string
  to: string
}

const FILE_MODE = 0o644

/**
 * Writes files, each atomically, and creates missing folders with `folderMode`. No file is replaced
 * until all have been staged. Symlinks are preserved. Throws `CONFIG_INVALID` naming the file that
 * cannot be written.
 */
export async function writeWhole(
  files: readonly NewContent[],
  { folderMode }: { folderMode?: number } = {},
): Promise<void> {
  const scratch: Scratch[] = []
  const made: string[] = []
  let at = ''
  try {
    for (const { file, content, mode } of files) {
      at = file
      const folder = path.dirname(file)
      made.push(...(await missingFolders(folder)))
      await makeFolder(folder, folderMode)
      const to = await realpath(file).catch(() => file)
      const there = await stat(to).catch(() => undefined)
      if (there?.isDirectory()) throw Object.assign(new Error(to), { code: 'EISDIR' })
      const from = `${to}.${randomUUID()}.tmp`
      scratch.push({ from, to })
      await writeFile(from, content, { mode: mode ?? there?.mode ?? FILE_MODE, flag: 'wx' })
      if (there && mode === undefined) await copyAccess(there, from)
    }
    for (const { from, to } of scratch) {
      at = to
      await rename(from, to)
    }
  } catch (thrown) {
    await removeAll([...scratch.map(({ from }) => from), ...made])
    throw new AdmissionError('CONFIG_INVALID', `cannot write ${at}: ${fileReason(thrown)}`, {
      cause: thrown,
    })
  }
}

/** Copies owner and mode. A new file would get the umask and the current user, often root. */
async function copyAccess({ uid, gid, mode }: Stats, file: string): Promise<void> {
  // Only root may give a file away, and some file systems have neither owners nor modes.
  await chown(file, uid, gid).catch(() => undefined)
  await chmod(file, mode).catch(() => undefined)
}

/** The topmost missing folder on this path, as a list of one. Empty if the folder exists. */
export async function missingFolders(folder: string): Promise<string[]> {
  let missing: string[] = []
  for (let at = path.resolve(folder); !(await isThere(at)); at = path.dirname(at)) missing = [at]
  return missing
}

export async function makeFolder(folder: string, mode?: number): Promise<void> {
  // Node's recursive mkdir loops forever below a folder that accepts no children, such as /proc.
  for (const first of await missingFolders(folder)) await mkdir(first, { mode })
  await mkdir(folder, { recursive: true, mode })
}

/** Removes files and folders recursively, ignoring errors. Cleans up after a failed command. */
export async function removeAll(paths: readonly string[]): Promise<void> {
  await Promise.all(
    // The original failure is the one to report.
    paths.map((each) => rm(each, { recursive: true, force: true }).catch(() => undefined)),
  )
}

/** True if the path exists, even as a dangling symlink. */
export async function isThere(file: string): Promise<boolean> {
  try {
    await lstat(file)
    return true
  } catch {
    // Any other error will surface when writing.
    return false
  }
}

/** Replaces a file's text atomically. Keeps what `readText` hides: encoding, byte order mark, Mac line ends. */
export async function replaceText(file: string, text: string): Promise<void> {
  const old = await readFile(file)
  const before = decodeText(old)
  const isMac = before.includes('\r') && !before.includes('\n')
  const content = encodeLike(old, isMac ? text.replaceAll('\n', '\r') : text)
  await writeWhole([{ file, content }])
}
