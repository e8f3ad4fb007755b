import { isJsonEqual } from '../../../../json.ts'
import { listImages } from '../../../pod-images.ts'
import type { Listing } from '../../audit/listing.ts'
import { createNativeAdmission } from '../../native/admission.ts'
import type { Fault } from '../../native/faults.ts'
import { findFaults } from '../../native/verdict.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import type { Block } from './reasons.ts'

/**
 * Adds to the blocks of a workload those of the cluster's own admission policies, which the API
 * server applies to a listed Pod too.
 */
export type NativeForecast = (workload: ReplacedWorkload, blocks: Block[]) => Block[]

const REFRESH_RIGHTS =
  'A MutatingAdmissionPolicy changes its images, so the login of the refresh has to list those policies and their bindings, and read their parameters'

export function createNativeForecast({ native: { model }, contents }: Listing): NativeForecast {
  if (model === undefined) return (_, blocks) => blocks
  const native = createNativeAdmission(model, contents.namespaces, { ignoresBreakGlass: true })
  const isRewritten = ({ next }: ReplacedWorkload) =>
    next.some(
      ({ origin, sender }) =>
        origin !== undefined &&
        !isJsonEqual(
          listImages(origin.pod),
          listImages(native.mutate(origin.pod, sender).finish().object),
        ),
    )
  return (workload, blocks) => [
    ...blocks.map((block) =>
      block.reason === 'not-listed' && isRewritten(workload)
        ? { ...block, fix: `${block.fix}. ${REFRESH_RIGHTS}` }
        : block,
    ),
    ...workload.next.flatMap((pod) => findFaults(native, pod, { mayPin: false })).map(fromFault),
  ]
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
