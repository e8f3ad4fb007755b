import { hasCustomController } from '../admission/owner.ts'
import { isPod } from '../admission/workloads.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { findTags } from '../policy/tags.ts'
import { type Applied, applyPolicies } from './apply-policies.ts'
import { ofAllWebhooks } from './existing/unchanged.ts'
import type { EngineRun } from './instance.ts'

/**
 * Selects the policies that an exception skips, and that pin a Pod's tags all the same: a
 * default-deny policy still needs them verified, and a verified tag proves nothing. An operator's
 * Pod is left as it is, because such an exception is how an operator is kept from fighting a digest.
 */
export async function selectExemptSigners(
  { findings }: Pick<Applied, 'findings'>,
  view: RequestView,
  run: EngineRun,
): Promise<PreparedPolicy[]> {
  const { request } = view
  const skipped = findings
    .filter(
      ({ exempt, prepared: { policy } }) => exempt && policy.mutateDigest && !policy.namespace,
    )
    .map(({ prepared }) => prepared)
    .filter((each) => findTags(each, view).length > 0)
  if (skipped.length === 0 || !isPod(request) || hasCustomController(request.object)) return []
  const all = await ofAllWebhooks(request, run)
  const defaultDeny = all.filter(({ policy }) => isDefaultDeny(policy))
  // The labels of the namespace may be unknown here. A digest too many is the safe side then.
  const { policies, exemptions, findings: open } = await applyPolicies(defaultDeny, view, run)
  const undecided = open.filter(({ status }) => status === 'error').map(({ prepared }) => prepared)
  const needed = [...policies, ...undecided].flatMap((each) =>
    findTags(each, view)
      .map(({ image }) => image)
      .filter((image) => !exemptions.get(each)?.exemptsTag(image)),
  )
  return skipped.filter((each) => findTags(each, view).some(({ image }) => needed.includes(image)))
}
