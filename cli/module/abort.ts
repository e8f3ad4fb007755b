import { sleep } from '#shared/timeout.ts'

/** How long work runs before it yields to the event loop: the browsers' limit for a long task. */
const SLICE_MS = 50

/**
 * Runs work that awaits `checkpoint` now and then. Rejects with the signal's reason, even while the
 * work waits for a caller's function.
 */
export async function abortable<Result>(
  signal: AbortSignal | undefined,
  work: (checkpoint?: () => Promise<void>) => Promise<Result>,
): Promise<Result> {
  if (signal === undefined) return work()
  signal.throwIfAborted()
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    signal.addEventListener('abort', abort, { once: true })
    work(getCheckpoint(signal))
      .finally(() => signal.removeEventListener('abort', abort))
      .then(resolve, reject)
  })
}

/** Awaiting promises alone would starve the timer or click handler that aborts the signal. */
function getCheckpoint(signal: AbortSignal): () => Promise<void> {
  let pauseAt = 0
  return async () => {
    if (performance.now() >= pauseAt) {
      await sleep(0)
      pauseAt = performance.now() + SLICE_MS
    }
    signal.throwIfAborted()
  }
}
