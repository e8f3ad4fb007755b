import { readMark } from '../../../../admission/digest-mark.ts'
import type { JsonObject } from '../../../../json.ts'
import { policyKey } from '../../../../policy/types.ts'
import type { NonEmpty } from '../../../grouped.ts'
import { CURRENT_NAME } from '../../../webhook/verified-list/names.ts'
import {
  createPassingTest,
  type NotPassing,
  type PassingTest,
} from '../../../webhook/verified-list/passing/explain.ts'
import type { PassingList } from '../../../webhook/verified-list/passing/plan.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import { withMark } from './attempts.ts'
import { type Block, fromObstacle, toBlock } from './reasons.ts'
import type { Call } from './server.ts'
import {
  type Creation,
  createExceptionFinder,
  describeEnding,
  type ExplainRun,
  type ListExplainer,
} from './shared.ts'

/** `lists` have the same hash. */
export async function createPassingExplainer(
  lists: NonEmpty<PassingList>,
  run: ExplainRun,
): Promise<ListExplainer> {
  const { cluster, findPresence, now, until } = run
  // The tests are compiled on first use, since most clusters need none.
  const test: PassingTest = (...request) =>
    lists.flatMap((each) => createPassingTest(each)(...request))
  const policies = lists.flatMap((each) => each.policies)
  const findExceptions = await createExceptionFinder(policies, run)
  const hasEnding = policies.some(({ exceptions }) =>
    exceptions.some(({ expiresAt }) => expiresAt !== undefined && expiresAt < until),
  )

  async function explain({ pod, user }: Creation, call: Call): Promise<Block[]> {
    const { object, mutated } = pod
    // If the mutated Pod fails too, its own attempt reports that.
    if (mutated !== undefined && test(mutated, user, now).length > 0) return []
    const faults = test(object, user, now)
    if (faults.length === 0) {
      const presence = findPresence(lists[0], CURRENT_NAME, call)
      return presence ? [toBlock(presence, cluster.name)] : []
    }
    const passes = (other: JsonObject, { policy }: Block) =>
      test(other, user, now).every(
        (each) => !('policy' in each) || policyKey(each.policy) !== policy,
      )
    return faults.map((fault) => {
      const block = explainFault(fault, pod, cluster.name)
      const { reason, policy } = block
      const isForMark =
        reason === 'violation' && readMark(object) && passes(withMark(object, undefined), block)
      return isForMark ? toBlock('map-mark', cluster.name, { policy }) : block
    })
  }

  async function findRisks({ pod: { object }, user }: Creation) {
    const endsSoon = hasEnding && test(object, user, until).length > 0
    return endsSoon ? [describeEnding(findExceptions(object, user), run)] : []
  }

  return { policies, isOfImages: false, explain, findRisks }
}

function explainFault(fault: NotPassing, { object, mutated }: ExpectedPod, cluster: string): Block {
  if (fault.kind === 'obstacle') return fromObstacle({ ...fault.cause, policy: fault.policy })
  if (fault.kind === 'not-passed') {
    const about = { policy: policyKey(fault.policy), detail: `its next ${object.kind}` }
    return toBlock(mutated ? 'skipped-mutation' : 'violation', cluster, about)
  }
  const maxItems = fault.kind === 'too-large' ? fault.maxItems : undefined
  return toBlock('too-large', cluster, { maxItems })
}
