import { isControllerOwned, isEmptyReplicaSet } from '../admission/owner.ts'
import { isPatchableIfUnowned } from '../admission/patchable.ts'
import { lazy } from '../lazy.ts'
import { getPinScopeOf } from '../policy/pin-scope.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { isOnTrial } from '../policy/trial.ts'
import { bringsImages } from '../policy/update/new-images.ts'
import type { EngineRun } from './instance.ts'
import { sealsExemptTags } from './on-missing.ts'
import { isUnderPinPods } from './unsealed-workloads.ts'

const loadControlled = lazy(() => import('./existing/controlled.ts'))
const loadUnchanged = lazy(() => import('./existing/unchanged.ts'))
const loadDebug = lazy(() => import('../policy/update/debug.ts'))
const loadAffected = lazy(() => import('../policy/update/affected.ts'))

/** The policies whose constraints match a request, and how they are to be evaluated. */
export interface Selection {
  concerned: readonly PreparedPolicy[]
  /** The matching policies that need not be evaluated for this request. */
  skipped: readonly PreparedPolicy[]
  /** True if the request brings in a new image. If not, the old object's failures are excused. */
  isNew: boolean
  /** True if mutate may have left tags as written, which are then evaluated as if pinned. */
  keepsTags: boolean
}

/** The image policies whose constraints match. They see only what `kubectl debug` adds to a Pod. */
export async function selectMatching(
  view: RequestView,
  { instance, call }: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  const matching = await instance.select(view.request, call)
  if (view.request.subResource !== 'ephemeralcontainers') return matching
  return (await loadDebug()).limitToAddedContainers(matching, view)
}

/** The image policies of all webhooks whose rules match. */
export async function selectOfAllWebhooks(
  view: RequestView,
  run: EngineRun,
): Promise<PreparedPolicy[]> {
  const select = (scope: 'ivpol' | 'nivpol') =>
    selectMatching(view, { ...run, call: { ...run.call, scope, policies: [], stale: undefined } })
  return [...(await select('ivpol')), ...(await select('nivpol'))]
}

/**
 * Selects the image policies of a call. For a workload that a controller owns, or a ReplicaSet
 * without replicas, it skips the policies that will evaluate the Pods instead. For an update
 * without a new image, it keeps only the policies that read a changed field.
 */
export async function selectImagePolicies(view: RequestView, run: EngineRun): Promise<Selection> {
  const { request } = view
  const selected = await selectMatching(view, run)
  const isNew =
    (await bringsImages(selected, view)) ||
    (isUnderPinPods(request, run.call) && (await (await loadUnchanged()).rollsOutTags(view, run)))
  let concerned: readonly PreparedPolicy[] = selected
  if (isControllerOwned(request) || isEmptyReplicaSet(request)) {
    const { withoutPoliciesLeftToPods } = await loadControlled()
    concerned = await withoutPoliciesLeftToPods(selected, view, run)
  }
  if (!isNew && concerned.length > 0) {
    const { isAffected } = await loadAffected()
    concerned = concerned.filter((each) => isAffected(each, view))
  }
  const skipped = selected.filter((each) => !concerned.includes(each))
  const leavesTags =
    getPinScopeOf(request.object, run.call.pin) !== 'workloads' ||
    isControllerOwned(request) ||
    sealsExemptTags(view, run) ||
    selected.some(({ policy }) => isOnTrial(policy) || policy.isBlock)
  const keepsTags = leavesTags && isNew && isPatchableIfUnowned(request)
  return { concerned, skipped, isNew, keepsTags }
}
