import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { VERSION_HEADER, VERSION_OVERRIDE_HEADER } from '#shared/deployment/worker-version.ts'
import { discard } from '#shared/http/body.ts'
import type { FetchPort } from '#shared/ports.ts'
import { wait } from '#shared/timeout.ts'

/** How long a version may take to reach every data centre, or Cloudflare to recover. Milliseconds. */
const VERSION_PATIENCE_MS = 20_000
/**
 * How long to wait for a new address, milliseconds. It answers 404 for a while, and its certificate
 * has to be issued.
 */
export const ADDRESS_PATIENCE_MS = 120_000
/** The timeout of one request, milliseconds. It is a little more than a review's 30 seconds. */
const ANSWER_TIMEOUT_MS = 40_000
const PAUSE_MS = 1000

/** One version of a Worker, and an address that leads to that Worker. */
export interface WorkerVersion {
  endpoint: string
  worker: string
  id: string
}

export function pause(io: Io, ms = PAUSE_MS): Promise<void> {
  return wait(ms, io.signal).catch(() => refuseInterrupted(io.signal))
}

/**
 * Returns a `fetch` that asks Cloudflare to run this version, without retries. Cloudflare runs
 * another version if it does not know this one yet.
 */
export function fetchOnce(io: Io, { worker, id }: WorkerVersion): FetchPort {
  return (url, init) =>
    nodeFetch(url, {
      ...init,
      headers: { ...init?.headers, [VERSION_OVERRIDE_HEADER]: `${worker}="${id}"` },
      // A redirect would take the check key or a token elsewhere.
      redirect: 'manual',
      signal: AbortSignal.any([init?.signal ?? io.signal, AbortSignal.timeout(ANSWER_TIMEOUT_MS)]),
    })
}

/**
 * Returns a `fetch` that retries until this version itself answers. Any other response, such as
 * Cloudflare's own error page, says nothing about the version. It throws `CommandError` after
 * `patienceMs`.
 */
export function fetchVersion(
  io: Io,
  version: WorkerVersion,
  patienceMs = VERSION_PATIENCE_MS,
): FetchPort {
  const { endpoint, worker, id } = version
  const name = `version ${id} of Worker ${worker}`
  return async (url, init) => {
    for (const end = Date.now() + patienceMs; ; await pause(io)) {
      const response = await fetchOnce(io, version)(url, init).catch((thrown: Error) => thrown)
      refuseInterrupted(io.signal)
      io.status?.('')
      if (!(response instanceof Error)) {
        if (response.headers.get(VERSION_HEADER) === id) return response
        discard(response)
      }
      const why =
        response instanceof Error
          ? (response.cause instanceof Error ? response.cause : response).message
          : `the response (HTTP ${response.status}) came from Cloudflare, or from another Worker or version`
      if (Date.now() >= end)
        throw new CommandError(`${name} does not answer at ${endpoint}: ${why}`)
      io.status?.(`waiting for ${name} to answer at ${endpoint}`)
    }
  }
}

/** Who answers at the address right now: that version, some other Countersign, or nobody. */
export async function identifyResponder(
  io: Io,
  version: WorkerVersion,
): Promise<'version' | 'other' | 'nobody'> {
  const response = await fetchOnce(io, version)(`${version.endpoint}/livez`, {}).catch(() =>
    refuseInterrupted(io.signal),
  )
  if (!response) return 'nobody'
  discard(response)
  if (response.headers.get(VERSION_HEADER) === version.id) return 'version'
  return response.status === 200 ? 'other' : 'nobody'
}
