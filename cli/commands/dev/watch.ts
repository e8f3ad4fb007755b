import { DiskWatch } from '#cli/common/watch.ts'

/** Calls `changed`, never concurrently, when one of these files or folders changes. Ends on abort. */
export async function watchFiles(
  paths: readonly string[],
  changed: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  for (let hasChanged = false; !signal.aborted; hasChanged = true) {
    const watch = new DiskWatch()
    try {
      for (const each of paths) watch.tree(each, () => true)
      if (hasChanged) await changed()
      await watch.changed(signal)
    } finally {
      watch.close()
    }
  }
}
