import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import lockfile from 'proper-lockfile'

/** An empty folder, which neither Git nor a command sees. */
const LOCK_NAME = '.countersign-lock'

/** A lock is held only to compare and rename files, so one of this age is that of a killed command. */
const STALE_MS = 5000
const RETRY_MS = 20
const MAX_WAIT_MS = 60_000

/** Runs `work` while no other command edits a file in these folders. They are real paths. */
export async function withLocks(folders: readonly string[], work: () => void): Promise<void> {
  await using locks = new AsyncDisposableStack()
  // All commands take the same order, so that no two wait for each other.
  for (const folder of new Set(folders.toSorted())) {
    const release = await lock(folder)
    // A lock that stays behind goes stale.
    locks.defer(() => release?.().catch(() => undefined))
  }
  work()
}

async function lock(folder: string): Promise<(() => Promise<void>) | undefined> {
  const lockfilePath = path.join(folder, LOCK_NAME)
  const options = { lockfilePath, realpath: false, stale: STALE_MS, onCompromised() {} }
  // The library's own retries would also repeat errors that last.
  for (let waited = 0; waited < MAX_WAIT_MS; waited += RETRY_MS) {
    try {
      return await lockfile.lock(folder, options)
    } catch (thrown) {
      // A folder that takes no lock, such as a read-only one, may still hold a writable file.
      if ((thrown as NodeJS.ErrnoException).code !== 'ELOCKED') return undefined
    }
    await setTimeout(RETRY_MS)
  }
  throw Object.assign(new Error(`another command holds ${lockfilePath}`), { code: 'ELOCKED' })
}
