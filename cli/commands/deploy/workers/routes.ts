import type { ClusterConfig } from '#shared/deployment/config.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { describeMove, type Lockout, listCalledAddresses } from '../called.ts'
import type { Job } from '../job.ts'
import { identifyResponder, type WorkerVersion } from './edge.ts'
import type { Settings } from './settings.ts'

const isOnWorkersDev = (host: string) => host.endsWith('.workers.dev')

/** Finds the addresses at which clusters call the serving version, and that the new settings would drop. */
export function findDroppedAddresses(
  job: Job,
  settings: Settings,
  serving: WorkerVersion,
): Promise<Lockout[]> {
  return findLockouts(job, async ({ hostname, origin }) => {
    if (settings.serves(hostname) || !(settings.hasRoutes || isOnWorkersDev(hostname))) return
    // Another Worker, or another platform, may serve a cluster that has an endpoint of its own.
    const isOwn =
      origin === new URL(serving.endpoint).origin ||
      (await identifyResponder(job.io, { ...serving, endpoint: origin })) === 'version'
    if (!isOwn) return
    const fix = isOnWorkersDev(hostname)
      ? 'set `"workers_dev": true`'
      : 'keep that host in `routes`'
    return (cluster) =>
      `the webhooks call ${origin}, where the Worker would no longer answer; ${fix} in wrangler.jsonc until ${describeMove(cluster)}`
  })
}

/**
 * Finds the addresses at which clusters get answers today, and that a newly created Worker would
 * take over.
 */
export function findTakenAddresses(job: Job, settings: Settings): Promise<Lockout[]> {
  const { worker } = settings
  return findLockouts(job, async ({ hostname, origin }) => {
    // An address on workers.dev has its Worker's name in it, so no other Worker can take it.
    if (isOnWorkersDev(hostname) || !settings.serves(hostname)) return
    if ((await identifyResponder(job.io, { endpoint: origin, worker, id: 'new' })) === 'nobody')
      return
    return () =>
      `the webhooks call ${origin}, which the new Worker ${worker} would take over before it is checked; if you have changed \`name\` in wrangler.jsonc, or the account, change that back`
  })
}

async function findLockouts(
  job: Job,
  explain: (url: URL) => Promise<((cluster: ClusterConfig) => string) | undefined>,
): Promise<Lockout[]> {
  const addresses = groupsOf(await listCalledAddresses(job), ({ url }) => url.origin)
  const found = addresses.map(async (same) => {
    const describe = await explain(same[0].url)
    return describe === undefined
      ? []
      : same.map(({ cluster }) => ({ cluster: cluster.name, message: describe(cluster) }))
  })
  return (await Promise.all(found)).flat()
}
