import { loadDeployment } from '#cli/common/deployment.ts'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { readSavedTokens } from '#cli/common/logins/token-files.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { listCheckResults } from '#shared/admission/dry-run/checks.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { expandEndpoint } from '#shared/deployment/endpoints.ts'
import { VERSION_HEADER, VERSION_OVERRIDE_HEADER } from '#shared/deployment/worker-version.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort } from '#shared/ports.ts'
import { wait } from '#shared/timeout.ts'
import type { CheckReply } from '#shared/tools/fleet/inspect/check/ask.ts'
import { readApplied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { connectDirectly } from '#shared/tools/fleet/inspect/functions/direct.ts'
import { rankToken } from '#shared/tools/fleet/inspect/wanted.ts'
import type { Job } from '../job.ts'
import { type Version, VersionDown } from '../rollout.ts'

// Cloudflare authenticates no call to a Worker, so each cluster's questions go with its own token.

/** A new version takes a few seconds to reach every data centre, and a new address longer. */
const MAX_TRIES = 20
const PAUSE_MS = 1000

/**
 * The waits for the Worker's rate limit, milliseconds. One question is several checks, which must all
 * be let through together, so asking again at once would only use up what the limit has regained.
 */
const LIMITED_PAUSES_MS = [8000, 16_000, 32_000, 60_000, 60_000]

const NO_ANSWER: CheckReply = { allowed: false, message: '', warnings: '' }

/** One version of a Worker, as the override header names it. */
export interface Override {
  worker: string
  version: string
}

export type WorkerCalls = Awaited<ReturnType<typeof prepareCalls>>

export async function prepareCalls(job: Job) {
  const { io, configFile } = job
  const { deployment } = await loadDeployment(configFile, () => undefined)
  const tokens = new Map<string, string[]>()
  const pause = (ms = PAUSE_MS) => wait(ms, io.signal).catch(() => refuseInterrupted(io.signal))

  /** During a rotation the two versions may know different tokens, so all are kept. */
  async function findTokens(cluster: ClusterConfig): Promise<string[]> {
    const subject = { deployment, cluster, hash: nodeHash }
    const saved = await readSavedTokens(configFile, cluster.name, () => undefined)
    const found = saved.map(({ token }) => token)
    if (found.some((token) => rankToken(subject, token) >= 0)) return found
    const applied = await connectCluster(cluster, io)
      .then((client) => readApplied(subject, client))
      .catch(() => refuseInterrupted(io.signal))
    return applied?.listed ? [applied.listed.token, ...found] : []
  }

  /** Takes only responses of that version. Cloudflare's own page for a crash cannot confirm one. */
  function toFetch({ worker, version }: Override): FetchPort {
    return async (url, init) => {
      const headers = { ...init?.headers, [VERSION_OVERRIDE_HEADER]: `${worker}="${version}"` }
      for (let tries = 1; ; tries++) {
        const response = await nodeFetch(url, { ...init, headers })
        if (response.headers.get(VERSION_HEADER) === version) return response
        if (response.status >= 500 && tries >= 3) return response
        await response.body?.cancel()
        if (tries === MAX_TRIES) throw new Error(`it is not version ${version} of Worker ${worker}`)
        await pause()
      }
    }
  }

  async function sendOnce(
    cluster: ClusterConfig,
    pod: JsonObject,
    endpoint: string,
    fetch: FetchPort,
  ) {
    const direct = { ...cluster, webhooks: { endpoint } }
    const caller = { deployment, cluster: direct, hash: nodeHash, fetch, signal: io.signal }
    for (const token of tokens.get(cluster.name) ?? []) {
      try {
        return await (await connectDirectly(caller, { token, caBundle: undefined }))(pod)
      } catch (thrown) {
        if (!(thrown instanceof AdmissionError) || thrown.status === undefined) throw thrown
        if (thrown.status >= 500) throw new VersionDown(thrown.message)
        if (thrown.status !== 404) throw thrown
      }
    }
    return NO_ANSWER
  }

  return {
    /** Why this machine cannot call as the cluster does. Undefined if it can. */
    async findObstacle(cluster: ClusterConfig): Promise<string | undefined> {
      const key = (['bearer', 'mtls', 'cidrs'] as const).find((each) => cluster[each] !== undefined)
      if (key !== undefined) return `with \`${key}\`, the Worker answers only its API server`
      tokens.set(cluster.name, await findTokens(cluster))
      if (tokens.get(cluster.name)?.length) return undefined
      return 'its token is neither in tokens/ nor in webhooks that this login can read'
    },

    /** Waits until that version answers. An error page may also be that of an address that is not ready. */
    async waitFor(endpoint: string, override: Override): Promise<'answers' | 'fails' | 'absent'> {
      const signal = AbortSignal.any([io.signal, AbortSignal.timeout(MAX_TRIES * PAUSE_MS)])
      let state: 'fails' | 'absent' = 'absent'
      while (!signal.aborted) {
        const init = { redirect: 'manual', signal } as const
        const response = await toFetch(override)(`${endpoint}/livez`, init).catch(() => undefined)
        await response?.body?.cancel()
        if (response?.status === 200) return 'answers'
        if (response !== undefined) state = 'fails'
        await pause()
      }
      refuseInterrupted(io.signal)
      return state
    },

    /** Without an override, whichever version has the traffic answers. */
    connect(endpoint: string, override?: Override): Version['send'] {
      const fetch = override ? toFetch(override) : nodeFetch
      return (cluster, pod) => sendPastLimit(() => sendOnce(cluster, pod, endpoint, fetch), pause)
    },

    /** The address in the config. One Worker serves both phases. */
    endpoint: expandEndpoint(deployment.config.endpoint).validate,
  }
}

/** A check that the rate limit has refused must not pass for one that found nothing. */
export async function sendPastLimit(
  send: () => Promise<CheckReply>,
  pause: (ms: number) => Promise<void>,
): Promise<CheckReply> {
  for (const ms of [...LIMITED_PAUSES_MS, undefined]) {
    const reply = await send()
    const results = listCheckResults(reply.warnings, () => true)
    if (!results.some(({ state }) => state === 'limited')) return reply
    if (ms !== undefined) await pause(ms)
  }
  throw new CommandError('somebody else sends the Worker too many checks: try again later')
}
