import { withStandInName } from '../../policy/generated-name.ts'
import { getImages, matchesImage } from '../../policy/images.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { selectorKey } from '../../policy/selector.ts'
import { creatorsOf, podOf } from '../../policy/workload-pod.ts'
import { applyPolicies } from '../apply-policies.ts'
import { ofAllWebhooks } from '../existing/unchanged.ts'
import type { EngineRun } from '../instance.ts'

/** An image policy that applies to an object, or to the Pods that the object makes. */
export interface Coverage {
  prepared: PreparedPolicy
  view: RequestView
  /** The key of its namespace selector, if the labels that it reads are not known. */
  undecided?: string
}

/**
 * Lists the image policies that apply to an object. A policy that matches only Pods also counts for
 * a workload, since the Pods get the template's images. Exceptions play no part, because one that
 * was granted for a name says nothing about the registry that a rewrite puts in its place.
 */
export async function listCoverage(view: RequestView, run: EngineRun): Promise<Coverage[]> {
  const pod = podOf(view.request, creatorsOf(view.request.kind.kind)[0])
  const withoutExceptions = { ...run, call: { ...run.call, exceptions: new Set<string>() } }
  const found: Coverage[] = []
  for (const request of pod ? [view.request, pod] : [view.request]) {
    // A policy may select the object by a name that is generated only after the mutation.
    const each = createView(withStandInName(request), view)
    for (const prepared of await ofAllWebhooks(each.request, run))
      found.push(...(await matchPolicy(prepared, each, withoutExceptions)))
  }
  return found
}

/** A policy whose conditions end in an error applies, since it reports that error. */
async function matchPolicy(
  prepared: PreparedPolicy,
  view: RequestView,
  run: EngineRun,
): Promise<Coverage[]> {
  const { policies, findings } = await applyPolicies([prepared], view, run)
  if (policies.length > 0) return [{ prepared, view }]
  const [found] = findings
  if (found === undefined || found.failedOpen) return []
  if (found.stage !== 'namespaceSelector') return [{ prepared, view }]
  const { namespaceSelector, ...matchConstraints } = prepared.policy.matchConstraints
  const anywhere = { ...prepared, policy: { ...prepared.policy, matchConstraints } }
  const matched = await matchPolicy(anywhere, view, run)
  return matched.map((each) => ({ ...each, undecided: selectorKey(namespaceSelector) }))
}

/** True if the policy matches this image, or if an error prevents finding out. */
export function coversImage({ prepared, view }: Coverage, image: string): boolean {
  const found = getImages(prepared, view)
  if (found.status === 'ok') return found.all.includes(image)
  const match = matchesImage(prepared, view, image)
  return match.status === 'error' || match.matched
}
