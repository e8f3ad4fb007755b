import type { AdmissionRequest } from '../../admission/types.ts'
import { exceptionsByCreator, mayTrustControllers } from '../../policy/controllers.ts'
import { withStandInName } from '../../policy/generated-name.ts'
import { getImages } from '../../policy/images.ts'
import { matchConditions } from '../../policy/match-conditions.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { policyKey } from '../../policy/types.ts'
import { creatorsOf, podOf } from '../../policy/workload-pod.ts'
import { withLookups } from '../host-calls/lookups.ts'
import { learnNamespace } from '../host-calls/namespace.ts'
import type { EngineRun } from '../instance.ts'

/**
 * Drops the policies that will evaluate the workload's Pods anyway. Denying a workload that a
 * controller owns would make that controller retry for ever, and a forged owner reference gains
 * nothing because the Pods are still evaluated.
 */
export async function withoutPoliciesLeftToPods(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  if (policies.length === 0) return policies
  return withoutMatching(
    policies,
    await matchPods(policies, view, run, treatsAllCreatorsAlike(run)),
  )
}

/**
 * Drops the policies that match the workload's Pods, whatever they would say about them. An autogen
 * variant is about Pods even if its conditions skip their creation.
 */
export async function withoutMatchedPods(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  const written = policies.filter(({ policy }) => policy.autogen === undefined)
  if (written.length === 0) return written
  const granted = new Set(written.map(({ policy }) => policyKey(policy)))
  const narrowed = { ...run, call: { ...run.call, granted } }
  return withoutMatching(written, await matchPods(written, view, narrowed, () => true))
}

function withoutMatching(policies: readonly PreparedPolicy[], pods: readonly MatchedPod[]) {
  return policies.filter(
    ({ policy }) => !pods.every(({ matching }) => matching.has(policyKey(policy))),
  )
}

/** Selects the policies that will evaluate each of the workload's images again in its Pods. */
export async function selectCoveringPodImages(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  const pods = await matchPods(policies, view, run, treatsAllCreatorsAlike(run))
  return policies.filter((prepared) => {
    const requested = getImages(prepared, view)
    return pods.every((pod) => {
      const forPods = pod.matching.get(policyKey(prepared.policy))
      const found = forPods && getImages(forPods, pod.view)
      return (
        requested.status === 'ok' &&
        found?.status === 'ok' &&
        requested.all.every((image) => found.all.includes(image))
      )
    })
  })
}

/** The creation of one of a workload's Pods, and the policies that evaluate it, by key. */
interface MatchedPod {
  view: RequestView
  matching: ReadonlyMap<string, PreparedPolicy>
}

type PodFilter = (prepared: PreparedPolicy, pod: RequestView) => boolean

/** Keeps the policies that cannot pass a Pod merely because a controller created it. */
function treatsAllCreatorsAlike({ call, instance }: EngineRun): PodFilter {
  return (prepared, pod) => {
    const { policy, exceptions } = prepared
    if (mayTrustControllers(policy)) return false
    const names = exceptionsByCreator(policy)
      .map(({ name }) => name)
      .filter((name) => call.exceptions?.has(name) ?? true)
    const exemption = exceptions?.about(pod, instance.options.now(), new Set(names))
    if (exemption?.status !== 'partial') return (exemption?.status ?? 'none') === 'none'
    const images = getImages(prepared, pod)
    const mayExempt = images.status === 'error' || images.all.some(exemption.namesImage)
    return !mayExempt && exemption.withValues.length + exemption.unjudged.size === 0
  }
}

/** Matches the workload's Pod once for each user that may create it. The result covers `policies`. */
function matchPods(
  policies: readonly PreparedPolicy[],
  workload: RequestView,
  run: EngineRun,
  filter: PodFilter,
): Promise<MatchedPod[]> {
  const { request } = workload
  const needed = new Set(policies.map(({ policy }) => policy.name))
  return Promise.all(
    creatorsOf(request.kind.kind).map((creator) =>
      matchPod(podOf(request, creator), workload, run, { filter, needed }),
    ),
  )
}

async function matchPod(
  pod: AdmissionRequest | undefined,
  workload: RequestView,
  { call, instance, resolver }: EngineRun,
  { filter, needed }: { filter: PodFilter; needed: ReadonlySet<string> },
): Promise<MatchedPod> {
  if (pod === undefined) return { view: workload, matching: new Map() }
  // A policy counts only if it matches an ordinary name, and not if only a rare suffix would.
  const { namePrefix: _, ...named } = withStandInName(pod)
  const view = createView(named, workload)
  const selected = await instance.select(named, call, needed)
  await learnNamespace(selected, view, resolver, 'match')
  const matching = await withLookups({ resolver }, (lookups) =>
    selected.filter(
      (each) =>
        filter(each, view) &&
        matchConditions(each, view, lookups(each.policy)).status === 'matched',
    ),
  )
  return { view, matching: new Map(matching.map((each) => [policyKey(each.policy), each])) }
}
