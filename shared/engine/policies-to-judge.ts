import { isControllerOwned, isEmptyReplicaSet } from '../admission/owner.ts'
import { lazy } from '../lazy.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import type { EngineRun } from './instance.ts'

const loadControlled = lazy(() => import('./existing/controlled.ts'))
const loadAffected = lazy(() => import('../policy/update/affected.ts'))

/**
 * The matching policies that have to judge the request. A workload that a controller owns and a
 * ReplicaSet without replicas are left to the judgement of their Pods, and an update without a new
 * image to the policies that read what it changes.
 */
export async function policiesToJudge(
  selected: readonly PreparedPolicy[],
  view: RequestView,
  isNew: boolean,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  let concerned = selected
  if (isControllerOwned(view.request) || isEmptyReplicaSet(view.request)) {
    const { withoutJudgedPods } = await loadControlled()
    concerned = await withoutJudgedPods(selected, view, run)
  }
  if (isNew || concerned.length === 0) return concerned
  const { isAffected } = await loadAffected()
  return concerned.filter((each) => isAffected(each, view))
}
