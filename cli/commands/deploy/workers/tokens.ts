import { loadDeployment } from '#cli/common/deployment.ts'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { readSavedTokens } from '#cli/common/logins/token-files.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { listCheckResults } from '#shared/admission/dry-run/checks.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort } from '#shared/ports.ts'
import type { CheckReply } from '#shared/tools/fleet/inspect/check/ask.ts'
import { readApplied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { connectDirectly } from '#shared/tools/fleet/inspect/functions/direct.ts'
import { rankToken } from '#shared/tools/fleet/inspect/wanted.ts'
import type { Job } from '../job.ts'
import { pause } from './edge.ts'

// A version without a check key is asked as a cluster would ask it, with that cluster's token.

/**
 * The pauses before each retry after the Worker's rate limit refused a request, milliseconds. One
 * request counts as several checks and all must be allowed, so an early retry would only use up the
 * allowance.
 */
const LIMITED_PAUSES_MS = [8000, 16_000, 32_000, 60_000, 60_000]

const NO_ANSWER: CheckReply = { allowed: false, message: '', warnings: '' }

export async function connectWithTokens(job: Job, endpoint: string, fetch: FetchPort) {
  const { io, configFile } = job
  const { deployment } = await loadDeployment(configFile, () => undefined)
  const tokens = new Map<string, Promise<string[]>>()

  /**
   * Returns all known tokens of the cluster, because during a rotation the serving version may
   * accept another token than the config.
   */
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

  function getTokens(cluster: ClusterConfig): Promise<string[]> {
    return tokens.getOrInsertComputed(cluster.name, () => findTokens(cluster))
  }

  async function sendOnce(cluster: ClusterConfig, pod: JsonObject): Promise<CheckReply> {
    const direct = { ...cluster, webhooks: { endpoint } }
    const caller = { deployment, cluster: direct, hash: nodeHash, fetch, signal: io.signal }
    for (const token of await getTokens(cluster)) {
      try {
        return await (await connectDirectly(caller, { token, caBundle: undefined }))(pod)
      } catch (thrown) {
        if (!(thrown instanceof AdmissionError) || thrown.status !== 404) throw thrown
      }
    }
    return NO_ANSWER
  }

  return {
    send: (cluster: ClusterConfig, pod: JsonObject) =>
      retryWhileRateLimited(
        () => sendOnce(cluster, pod),
        (ms) => pause(io, ms),
      ),

    /** Why this machine cannot call as the cluster does. Undefined if it can. */
    async findObstacle(cluster: ClusterConfig): Promise<string | undefined> {
      const key = (['bearer', 'mtls', 'cidrs'] as const).find((each) => cluster[each] !== undefined)
      if (key !== undefined)
        return `the cluster has \`${key}\` in the config, so only its API server may call`
      if ((await getTokens(cluster)).length > 0) return undefined
      return 'its token is neither in tokens/ nor in webhooks that this login can read'
    },
  }
}

/**
 * Retries while the rate limit refuses the check, and finally throws. A refused check must not be
 * mistaken for one that found no fault.
 */
export async function retryWhileRateLimited(
  send: () => Promise<CheckReply>,
  wait: (ms: number) => Promise<void>,
): Promise<CheckReply> {
  for (const ms of [...LIMITED_PAUSES_MS, undefined]) {
    const reply = await send()
    const results = listCheckResults(reply.warnings, () => true)
    if (!results.some(({ state }) => state === 'limited')) return reply
    if (ms !== undefined) await wait(ms)
  }
  throw new CommandError('somebody else sends the Worker too many checks: try again later')
}
