import { findController, hasCustomController } from '../../../../admission/owner.ts'
import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { AuditWarning } from '../report.ts'

// An audit may not read custom resources. If one has no replicas, only its ReplicaSets show what it
// would run, and most of those are old revisions.

/** Argo Rollouts gives the highest number to the current ReplicaSet, also after a rollback. */
const ROLLOUT_REVISION = 'rollout.argoproj.io/revision'

export const UNKNOWN_REVISION: AuditWarning = {
  type: 'unknown-revision',
  message:
    'it has no replicas, and its ReplicaSets do not show which of them is the current one, so its next Pod was not evaluated',
  images: [],
  fix: 'delete its old ReplicaSets, or audit while it has a replica',
}

/** True if a custom controller may scale this ReplicaSet up. An Experiment of Argo runs only once. */
export function mayBeScaledByOperator(replicaSet: JsonObject): boolean {
  const { apiVersion = '', kind } = findController(replicaSet) ?? {}
  const isExperiment = kind === 'Experiment' && apiVersion.startsWith('argoproj.io/')
  return hasCustomController(replicaSet) && !isExperiment
}

/**
 * Finds the ReplicaSet that a custom owner without replicas would scale up. Their age does not
 * tell, because a rollback uses an older one again.
 */
export function findCurrentRevision<Each extends { object: JsonObject }>(
  replicaSets: readonly Each[],
): Each | undefined {
  if (replicaSets.length === 1) return replicaSets[0]
  const numbers = replicaSets.map(({ object }) => {
    const revision = stringAt(object, 'metadata', 'annotations', ROLLOUT_REVISION)
    return /^\d+$/.test(revision) ? Number(revision) : Number.NaN
  })
  const highest = Math.max(...numbers)
  const [current, ...others] = replicaSets.filter((_, at) => numbers[at] === highest)
  return others.length === 0 ? current : undefined
}
