import type { KubeClient } from '../../../../cluster/kube-client.ts'
import type { JsonObject } from '../../../../json.ts'
import { readMinor } from '../../recognize.ts'
import type { Namespace } from '../dry-run/namespaces.ts'
import type { DryRunOutcome } from '../dry-run/send.ts'
import { groupStaticWebhooks } from '../dry-run/static-groups.ts'
import { type Commands, fail, type Problem, unknown } from '../problems.ts'
import {
  adviseUpdate,
  FIRST_STATIC_MINOR,
  isStaticCluster,
  STATIC_GUIDE,
} from '../static-webhooks.ts'
import type { DeployedCluster } from '../wanted.ts'
import { askAgain, type Lagging, runsOtherFiles } from './ask-again.ts'
import { askThroughCluster, type DryRunComparison } from './through-cluster.ts'

/** What the dry-run Pod shows of a cluster that stores no webhooks of ours. */
export type StaticSearch =
  | { state: 'static'; comparison: DryRunComparison }
  | { state: 'missing' | 'unknown'; problem: Problem; outcomes: readonly DryRunOutcome[] }

type Searcher = DeployedCluster & { client: KubeClient; commands?: Commands } & Lagging

interface Known {
  /** The objects that the files need. */
  wanted: readonly JsonObject[]
  /** All admission objects in the cluster. */
  stored: readonly JsonObject[]
  namespaces: readonly Namespace[]
}

/**
 * Looks for static webhooks, which only a dry-run Pod can detect. `status`, `audit` and `sync` all
 * ask here, so that they agree.
 */
export async function findStaticWebhooks(
  subject: Searcher,
  { wanted, stored, namespaces }: Known,
  options: { triesLogins?: boolean } = {},
): Promise<StaticSearch> {
  const { cluster, client } = subject
  const groups = groupStaticWebhooks(wanted, stored, subject)
  const comparison = await askAgain(
    subject,
    () => askThroughCluster(subject, groups, namespaces, options),
    (answer) => runsOtherFiles(answer, subject),
  )
  const { outcomes } = comparison
  const has = (...results: DryRunOutcome['result'][]) =>
    outcomes.some((each) => results.includes(each.result))
  if (has('answered', 'call-failed', 'not-evaluated')) return { state: 'static', comparison }
  const needsVersion = isStaticCluster(cluster) || !(cluster.imageReview || has('unmarked'))
  const minor = needsVersion ? await readMinor(client) : undefined
  const isTooOld = minor !== undefined && minor < FIRST_STATIC_MINOR
  const found = 'the cluster has no webhooks of this config'
  const fix = adviseOnMissing(subject, isTooOld)
  if (cluster.imageReview === undefined && (has('unmarked') || isTooOld)) {
    const message = has('unmarked')
      ? `${found}, and no static webhooks answered a dry-run Pod`
      : found
    return { state: 'missing', problem: fail('webhooks-missing', message, fix), outcomes }
  }
  const why =
    outcomes.find(({ result }) => result !== 'unmarked')?.text ?? 'image reviews cannot be tested'
  const message = `${found}, and it may be protected in another way, but ${why}`
  const problem = unknown('not-tested', message, `if it is not, ${fix}`)
  return { state: 'unknown', problem, outcomes }
}

function adviseOnMissing({ cluster, commands }: Searcher, isTooOld: boolean): string {
  const sync = `run \`${commands?.sync ?? `countersign sync --cluster ${cluster.name}`}\``
  if (!isStaticCluster(cluster)) return sync
  if (isTooOld)
    return `remove webhooks.flavour from the cluster's config, because its API server cannot load static webhooks before Kubernetes 1.${FIRST_STATIC_MINOR}, and ${sync}`
  // A webhook that fails open leaves no trace of a failed call.
  const doctor = commands?.doctor ?? `countersign doctor --cluster ${cluster.name}`
  return `${commands?.update ?? adviseUpdate(cluster)} (${STATIC_GUIDE}). If they are installed and fail open, the functions may be down: run \`${doctor}\``
}
