import { CommandError } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { CHECK_PATH } from '#shared/deployment/worker-version.ts'
import { readResponseBody } from '#shared/http/body.ts'
import { fieldAt, textAt } from '#shared/json/fields.ts'
import { parseJson, stringifyJson } from '#shared/json.ts'
import { MAX_WEBHOOK_REPLY_BYTES } from '#shared/limits/webhook.ts'
import { wait } from '#shared/timeout.ts'
import { ADDRESS_PATIENCE_MS, describeFailure, fetchPlainly, type WorkerVersion } from './edge.ts'

// Cloudflare's API accepts a deployment before its data centres follow it, and for a while the old
// and the new version may answer in turn. The clusters send no override, so none is sent here.

/** The version has to answer all calls of this many rounds in a row. */
const ROUNDS = 3
/** Calls that are under way together have a connection each, and so reach several machines. */
const CALLS_AT_ONCE = 4
/** Rounds without a pause would see only one moment of the change. Milliseconds. */
export const ROUND_PAUSE_MS = 2000

/** Cloudflare has given the version all traffic, but it was not seen to get the calls in time. */
export class NotServingYet extends CommandError {}

/** Returns once the version gets the calls to its address. Throws `CommandError` otherwise. */
export async function waitUntilServing(io: Io, version: WorkerVersion, key: string): Promise<void> {
  const { endpoint, id } = version
  const seconds = ADDRESS_PATIENCE_MS / 1000
  const end = Date.now() + ADDRESS_PATIENCE_MS
  for (let isFirst = true; !io.signal.aborted; isFirst = false) {
    const why = await findMiss(io, endpoint, key)
    if (why === undefined) return
    if (io.signal.aborted) break
    if (Date.now() >= end) {
      throw new NotServingYet(
        `version ${id} is deployed with all traffic, but after ${seconds} seconds it still does not answer at ${endpoint}: ${why}. The clusters may still reach an earlier version. Make sure that this machine reaches that address, and that it leads to this Worker. Then deploy again before you sync`,
      )
    }
    if (isFirst) io.err(`Waiting up to ${seconds} seconds for version ${id} to get the calls.\n`)
    await wait(ROUND_PAUSE_MS, io.signal).catch(() => undefined)
  }
  throw new CommandError(
    `interrupted: version ${id} is deployed with all traffic, but the clusters may still reach an earlier version. Deploy again before you sync`,
  )
}

/** Asks several times in a row, and describes the first response that is not the version's. */
async function findMiss(io: Io, endpoint: string, key: string): Promise<string | undefined> {
  const call = () => ask(io, endpoint, key).catch(describeFailure)
  for (let round = 0; round < ROUNDS; round++) {
    if (round > 0) await wait(ROUND_PAUSE_MS, io.signal).catch(() => undefined)
    if (io.signal.aborted) return 'interrupted'
    const misses = await Promise.all(Array.from({ length: CALLS_AT_ONCE }, call))
    const why = misses.find((each) => each !== undefined)
    if (why !== undefined) return why
  }
  return undefined
}

/** Each version has its own key, and answers 404 to any other. */
async function ask(io: Io, endpoint: string, key: string): Promise<string | undefined> {
  const response = await fetchPlainly(io)(endpoint + CHECK_PATH, {
    method: 'POST',
    headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
    // A kept connection would lead every round to the same machine.
    needsNewConnection: true,
    body: stringifyJson({ countersign: 'trusted' }),
  })
  const reader = { signal: io.signal, onBytes: () => undefined }
  const call = { what: 'the answer', code: 'HTTP_UNAVAILABLE' } as const
  const bytes = await readResponseBody(response, MAX_WEBHOOK_REPLY_BYTES, reader, call)
  return isOwnAnswer(response.status, new TextDecoder().decode(bytes))
    ? undefined
    : describeFailure(response)
}

/** A version that reports its own crash serves too. It is for the check to say that it fails. */
function isOwnAnswer(status: number, text: string): boolean {
  try {
    const answer = parseJson(text)
    if (status === 500) return textAt(answer, 'error') !== undefined
    return status === 200 && Array.isArray(fieldAt(answer, 'trusted'))
  } catch {
    return false
  }
}
