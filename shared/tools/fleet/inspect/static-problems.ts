import type { FunctionReport } from '../../../admission/dry-run/report.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import type { JsonObject } from '../../../json.ts'
import { describeObject } from './cluster/objects.ts'
import { fail, note, type Problem, unknown } from './problems.ts'
import { adviseRemoval, adviseUpdate, isStaticCluster } from './static-webhooks.ts'

/**
 * Reports static webhooks that still fail open after a trial has ended. They cannot be read, but
 * the functions recognize a trial's webhooks by their URLs.
 */
export function describeEndedTrial(
  reports: readonly FunctionReport[],
  cluster: ClusterConfig,
): Problem[] {
  const { name, webhooks } = cluster
  if (webhooks?.forceIgnore || reports.every(({ trial }) => trial === undefined)) return []
  const withoutKey = `replace their files with those of \`countersign webhooks --cluster ${name} --flavour static\``
  if (!reports.some(({ trial }) => trial === 'ended')) {
    const message =
      'the static webhooks of a trial were generated from other policies, so they may fail open for a policy that now denies'
    return [unknown('not-tested', message, adviseUpdate(cluster, withoutKey))]
  }
  return [
    fail(
      'failing-open',
      'a policy now denies, but its static webhooks still fail open as they did during its trial',
      adviseUpdate(cluster, withoutKey),
    ),
  ]
}

/** Reports the objects that a cluster stores although its config says that its webhooks are static. */
export function describeSecondSet(stored: readonly JsonObject[], sync: string): Problem {
  return fail(
    'webhooks-drifted',
    `the cluster stores ${stored.map(describeObject).join(', ')}, which no sync updates any more, and whose answers hide whether static webhooks answer too`,
    adviseRemoval(sync),
  )
}

/** Notes static webhooks that the config does not know of. */
export function noteUnstatedFlavour(cluster: ClusterConfig): Problem[] {
  if (isStaticCluster(cluster)) return []
  const first = cluster.replacements ? 'to keep the static ones, remove replacements and ' : ''
  return [
    note(
      'webhooks-flavour',
      'the cluster has static webhooks, but its config does not say so: a sync would add a second set, and an audit sees no webhooks',
      `${first}set \`webhooks.flavour: static\` for the cluster in the config`,
    ),
  ]
}
