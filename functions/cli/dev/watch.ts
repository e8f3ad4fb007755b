import { existsSync, type FSWatcher, readdirSync, statSync, watch } from 'node:fs'
import path from 'node:path'

/** Debounce interval, milliseconds: editors save a file in several steps. */
const SETTLE_MS = 100

/**
 * Calls `changed`, never concurrently, when one of these files or a policy changes. Returns a
 * function that stops watching.
 */
export function watchFiles(
  files: readonly string[],
  policies: string,
  changed: () => Promise<void>,
): () => void {
  let timer: NodeJS.Timeout | undefined
  let running = Promise.resolve()
  let watchers: FSWatcher[] = []
  // Folders are watched, each by itself: editors replace files instead of writing into them, which Node's recursive
  // watch on Linux sees only once. New folders get their watch with the change that made them.
  const rewatch = () => {
    for (const watcher of watchers) watcher.close()
    watchers = [
      ...files
        .filter(isFolderThere)
        .map((name) =>
          watch(path.dirname(name), (_, file) => file === path.basename(name) && soon()),
        ),
      ...foldersOf(policies).map((folder) => watch(folder, soon)),
    ]
  }
  const soon = () => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      running = running.then(rewatch).then(changed)
    }, SETTLE_MS)
  }
  rewatch()
  return () => {
    clearTimeout(timer)
    for (const watcher of watchers) watcher.close()
  }
}

const isFolderThere = (file: string) => existsSync(path.dirname(file))

/** A folder and all its subfolders; for a file or a missing path, its parent folder. */
function foldersOf(where: string): string[] {
  if (!statSync(where, { throwIfNoEntry: false })?.isDirectory()) return [path.dirname(where)]
  const below = readdirSync(where, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => path.join(entry.parentPath, entry.name))
  return [where, ...below]
}
