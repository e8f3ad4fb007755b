import { AdmissionError } from '../../../errors.ts'
import type { Applied } from '../inspect/cluster/applied.ts'
import { listNamespaces } from '../inspect/dry-run/namespaces.ts'
import { findStaticWebhooks } from '../inspect/functions/through-static.ts'
import { formatProblem } from '../inspect/problems.ts'
import { describeEndedTrial, describeSecondSet } from '../inspect/static-problems.ts'
import { adviseUpdate } from '../inspect/static-webhooks.ts'
import { generateObjects } from '../inspect/wanted.ts'
import { assumeDefaultNamespace, refuseOlderBundle } from './functions.ts'
import type { Notes, SyncResult, SyncRun } from './types.ts'

/**
 * Stands in for the sync of a cluster with static webhooks. It writes nothing and deletes nothing,
 * and only tests whether they answer.
 */
export async function testStaticCluster(
  run: SyncRun,
  { own, all }: Applied,
  notes: Notes,
): Promise<SyncResult['status']> {
  const { cluster, client, mask, mode = 'apply' } = run
  const unwritten = `the config says that the cluster has static webhooks, which sync can neither write nor compare: after a change of the policies or the token, ${adviseUpdate(cluster)}`
  notes.warn(unwritten)
  if (own.length > 0) {
    const problem = describeSecondSet(own, `countersign sync --cluster ${cluster.name}`)
    notes.warn(formatProblem(problem))
    return 'drift'
  }
  const { wanted } = await generateObjects(run, mask.use(undefined), undefined)
  const namespaces = await listNamespaces(client).catch(assumeDefaultNamespace)
  const found = await findStaticWebhooks(run, { wanted, stored: all, namespaces })
  if (found.state !== 'static') {
    const isRefused = found.outcomes.some(
      (each) => each.result === 'refused' || each.result === 'not-allowed',
    )
    if (found.state === 'unknown' && isRefused && mode === 'apply')
      throw new AdmissionError('CLUSTER_REFUSED', formatProblem(found.problem))
    notes.warn(formatProblem(found.problem))
    return found.state === 'missing' ? 'drift' : 'unchanged'
  }
  const { state, reports, problems, outcomes } = found.comparison
  notes.add({ functions: state })
  refuseOlderBundle(run.sequence, reports)
  const down = problems.find(({ type }) => type === 'functions-down')
  if (down && mode === 'apply') throw new AdmissionError('CLUSTER_REFUSED', formatProblem(down))
  const ofTrial = describeEndedTrial(reports, cluster)
  notes.add({
    tested: !down && outcomes.every((each) => each.result === 'answered'),
    warnings: [...ofTrial, ...problems.filter(({ level }) => level !== 'note')].map(formatProblem),
  })
  return ofTrial.length > 0 ? 'drift' : 'unchanged'
}

/** Says what a removal leaves in a cluster with static webhooks. */
export function describeKeptStatic({ name }: SyncRun['cluster']): string {
  return `static webhooks stay until you delete their files: run \`countersign status --cluster ${name}\` to see whether they answer`
}
