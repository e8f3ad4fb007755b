import { isJsonEqual } from '../../../../json.ts'
import { listImages } from '../../../pod-images.ts'
import { getNativeMutations, type Listing } from '../../audit/listing.ts'
import type { Fault } from '../../native/faults.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import type { Block } from './reasons.ts'

const REFRESH_RIGHTS =
  'A MutatingAdmissionPolicy changes its images, so the login of the refresh has to list those policies and their bindings, and read their parameters'

/** Extends the advice to refresh, if the refresh may not have seen the images that the Pod gets. */
export function addRefreshRights(
  blocks: readonly Block[],
  { next }: ReplacedWorkload,
  listing: Listing,
): Block[] {
  const native = getNativeMutations(listing)
  const isRewritten = () =>
    next.some(
      ({ origin, sender }) =>
        native !== undefined &&
        origin !== undefined &&
        !isJsonEqual(
          listImages(origin.pod),
          listImages(native.mutate(origin.pod, sender).finish().object),
        ),
    )
  return blocks.map((block) =>
    block.reason === 'not-listed' && isRewritten()
      ? { ...block, fix: `${block.fix}. ${REFRESH_RIGHTS}` }
      : block,
  )
}

export function fromFault({ isRefusal, isUnread, policy, message }: Fault): Block {
  const subject = policy ? `${policy.kind} ${policy.name}` : "the cluster's admission policies"
  const about = policy && { policy: policy.name }
  if (isRefusal)
    return {
      reason: 'native-refusal',
      ...about,
      message: `${subject} refuses the workload's next Pod or Job`,
      fix: "correct the workload's template, or leave the workload out in the policy's binding",
      detail: message,
    }
  return {
    reason: 'native-unknown',
    ...about,
    message: `the audit cannot tell what ${subject} would do with the workload's next Pod or Job: ${message}`,
    fix: isUnread
      ? 'run the audit with a login that may read that object, or add the object to the dump'
      : 'delete one Pod of the workload while the functions are down in a staging cluster, and see whether it is replaced',
  }
}
