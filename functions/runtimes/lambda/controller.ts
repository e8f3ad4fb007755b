import { createController } from '#functions/controller.ts'
import { abortAfter } from '#shared/timeout.ts'
import { deployment, platform } from './platform.ts'

/** Kept back from the function's timeout, milliseconds, so that a run that is cut off is logged. */
const LOG_RESERVE_MS = 2000

const runController = createController(deployment, platform)

/** `index.handler` of the controller. Each schedule sends the name of its cluster. */
export async function handler(
  event: { cluster?: unknown } | null,
  context: { getRemainingTimeInMillis(): number },
) {
  const leftMs = Math.max(0, context.getRemainingTimeInMillis() - LOG_RESERVE_MS)
  const run = await runController(String(event?.cluster), abortAfter(leftMs), leftMs)
  if (run.errors.length > 0) throw new Error(run.errors.join('; '))
  return run
}
