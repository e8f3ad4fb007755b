import { lstat, mkdir, rm, stat } from 'node:fs/promises'
import path from 'node:path'

/** The folders on this path that do not exist, the topmost first. */
export async function missingFolders(folder: string): Promise<string[]> {
  const missing: string[] = []
  for (let at = path.resolve(folder); !(await isThere(at)); at = path.dirname(at))
    missing.unshift(at)
  return missing
}

export async function makeFolder(folder: string, mode?: number): Promise<void> {
  // Node's recursive mkdir loops forever below a folder that accepts no children, such as /proc.
  for (const each of new Set([...(await missingFolders(folder)), path.resolve(folder)])) {
    await mkdir(each, { mode }).catch(async (thrown: unknown) => {
      if (!(await stat(each).catch(() => undefined))?.isDirectory()) throw thrown
    })
  }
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
