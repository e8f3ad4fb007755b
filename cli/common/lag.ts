import { existsSync } from 'node:fs'
import path from 'node:path'
import type { Io } from '#cli/common/io.ts'
import type { Config } from '#shared/deployment/config.ts'
import { expandEndpoint } from '#shared/deployment/endpoints.ts'
import { wait } from '#shared/timeout.ts'
import { LAG_MS, type WaitForLag } from '#shared/tools/fleet/inspect/functions/ask-again.ts'

/** `status` has the functions try their logins, so this is no shorter than their rate limit's interval. */
export const LAG_PAUSE_MS = 2000

/**
 * Returns how one command waits for Cloudflare's data centres. On the other targets no earlier
 * version answers once `deploy` has ended, so there is nothing to wait for. The time starts with
 * the first pause, and all clusters share it, so a fleet waits only once.
 */
export function chooseWaitForLag(
  io: Io,
  { endpoint }: Config,
  configFile: string,
  maxMs = LAG_MS,
): WaitForLag | undefined {
  const isWorker =
    expandEndpoint(endpoint).validate.endsWith('.workers.dev') ||
    existsSync(path.join(path.dirname(configFile), 'wrangler.jsonc'))
  if (!isWorker) return undefined
  const ms = Math.min(LAG_MS, maxMs)
  const notice = `The Worker does not answer as these files say. Asking again for up to ${Math.round(ms / 1000)} seconds, in case a deployment is still on its way.\n`
  let end: number | undefined
  return async () => {
    const isFirst = end === undefined
    end ??= Date.now() + ms
    if (Date.now() + LAG_PAUSE_MS > end) return false
    if (isFirst) io.err(notice)
    await wait(LAG_PAUSE_MS, io.signal).catch(() => undefined)
    return !io.signal.aborted
  }
}
