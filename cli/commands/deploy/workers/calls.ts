import { CommandError } from '#cli/common/errors.ts'
import { CHECK_PATH } from '#shared/deployment/worker-version.ts'
import { discard, readResponseBody } from '#shared/http/body.ts'
import { textAt } from '#shared/json/fields.ts'
import { type JsonObject, parseJson, stringifyJson } from '#shared/json.ts'
import { MAX_WEBHOOK_REPLY_BYTES } from '#shared/limits/webhook.ts'
import type { Job } from '../job.ts'
import { CHECKED, type Rollout, type Version, VersionDown } from '../rollout.ts'
import { fetchOnce, fetchVersion, identifyResponder, type WorkerVersion } from './edge.ts'
import { connectWithTokens } from './tokens.ts'

export type WorkerCalls = Version & Pick<Rollout, 'findObstacle'>

export function nameVersions(ids: readonly string[]): string {
  return `version ${ids.join(' and ')}`
}

/**
 * Waits until the version answers, and returns the methods that call it. A version of an earlier
 * release, or from a plain `wrangler deploy`, has no check key or ignores it, so it is called with
 * the clusters' tokens. Throws `CommandError` if it does not answer.
 */
export async function connectToVersion(
  job: Job,
  version: WorkerVersion,
  key: string | undefined,
  patienceMs?: number,
): Promise<WorkerCalls> {
  const { io } = job
  const { endpoint, id } = version
  const name = nameVersions([id])
  const post = (question: JsonObject, patience?: number) =>
    fetchVersion(
      io,
      version,
      patience,
    )(endpoint + CHECK_PATH, {
      method: 'POST',
      headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
      body: stringifyJson(question),
    })

  async function ask(question: JsonObject): Promise<unknown> {
    const response = await post(question)
    const reader = { signal: io.signal, onBytes: () => undefined }
    const call = { what: `the answer of ${name}`, code: 'HTTP_UNAVAILABLE' } as const
    const bytes = await readResponseBody(response, MAX_WEBHOOK_REPLY_BYTES, reader, call)
    if (response.status !== 200 && response.status !== 500)
      throw new CommandError(`${name} has answered the check with HTTP ${response.status}`)
    const answer = parseJson(new TextDecoder().decode(bytes))
    if (response.status === 200) return answer
    throw new VersionDown(`the Worker fails: ${textAt(answer, 'error')}`)
  }

  if (key !== undefined) {
    const first = await post({ countersign: 'trusted' }, patienceMs)
    discard(first)
    if (first.status !== 404) {
      return {
        name,
        describe: async () => [await ask({ countersign: 'trusted' })],
        send: async ({ name: cluster }, pod) =>
          CHECKED.parse(await ask({ countersign: 'check', cluster, pod })),
      }
    }
  }
  // The earliest releases do not say which version has answered.
  const answerer = await identifyResponder(io, version)
  const fetch =
    answerer === 'other' ? fetchOnce(io, version) : fetchVersion(io, version, patienceMs)
  if (answerer === 'nobody') discard(await fetch(`${endpoint}/livez`, {}))
  return { name, ...(await connectWithTokens(job, endpoint, fetch)) }
}
