import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { VERSION_HEADER, VERSION_OVERRIDE_HEADER } from '#shared/deployment/worker-version.ts'
import { discard } from '#shared/http/body.ts'
import type { FetchPort } from '#shared/ports.ts'
import { abortAfter, wait } from '#shared/timeout.ts'

/** How long Cloudflare may take to answer with a version that it has run before. Milliseconds. */
const VERSION_PATIENCE_MS = 20_000
/**
 * How long to wait for a new version or a new address, milliseconds. Data centres have been seen to
 * follow a deployment after 23 seconds, and the certificate of an address has to be issued.
 */
export const ADDRESS_PATIENCE_MS = 120_000
/** The timeout of one request, milliseconds. It is a little more than a review's 30 seconds. */
const ANSWER_TIMEOUT_MS = 40_000
export const PAUSE_MS = 500

/** One version of a Worker, and an address that leads to that Worker. */
export interface WorkerVersion {
  endpoint: string
  worker: string
  id: string
}

export function pause(io: Io, ms = PAUSE_MS): Promise<void> {
  return wait(ms, io.signal).catch(() => refuseInterrupted(io.signal))
}

/** Returns a `fetch` that reaches whichever version a cluster would, without retries. */
export function fetchPlainly(io: Io): FetchPort {
  return (url, init) =>
    nodeFetch(url, {
      ...init,
      // A redirect would take the check key or a token elsewhere.
      redirect: 'manual',
      signal: abortAfter(ANSWER_TIMEOUT_MS, init?.signal ?? io.signal),
    })
}

/** Says what a call got in the place of the version's answer. */
export function describeFailure(got: Error | { status: number }): string {
  return got instanceof Error
    ? (got.cause instanceof Error ? got.cause : got).message
    : `the response (HTTP ${got.status}) came from Cloudflare, or from another Worker or version`
}

/**
 * Returns a `fetch` that asks Cloudflare to run this version, without retries. Cloudflare runs
 * another version if it does not know this one yet.
 */
export function fetchOnce(io: Io, { worker, id }: WorkerVersion): FetchPort {
  return (url, init) =>
    fetchPlainly(io)(url, {
      ...init,
      headers: { ...init?.headers, [VERSION_OVERRIDE_HEADER]: `${worker}="${id}"` },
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
      const why = describeFailure(response)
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
