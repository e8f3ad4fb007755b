import type { UserInfo } from '../../../../admission/types.ts'
import { objectAt } from '../../../../json/fields.ts'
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
import { type Block, fromObstacle, toBlock } from './reasons.ts'
import {
  createExceptionFinder,
  describeEnding,
  explainPresence,
  type Forecast,
  type ForecastRun,
} from './shared.ts'

/** A Pod or a Job that a controller may create. */
type Expected = Pick<ExpectedPod, 'object' | 'sample' | 'mutated'>

/**
 * Predicts whether the API server would skip one webhook of ValidatingPolicies for a new Pod or
 * Job. If not, the result says what to change.
 */
export type PassingForecast = (expected: Expected, user: UserInfo) => Forecast

/** `lists` have the same hash, so the cluster's conditions for them cannot be told apart. */
export async function createPassingForecast(
  lists: NonEmpty<PassingList>,
  run: ForecastRun,
): Promise<PassingForecast> {
  const { cluster, lookup, now, until } = run
  const [list] = lists
  const tests = lists.map(createPassingTest)
  const test: PassingTest = (...request) => tests.flatMap((each) => each(...request))
  const policies = lists.flatMap((each) => each.policies)
  const findExceptions = await createExceptionFinder(policies, run)
  const hasEnding = policies.some(({ exceptions }) =>
    exceptions.some(({ expiresAt }) => expiresAt !== undefined && expiresAt < until),
  )
  return ({ object: made, sample, mutated }, user) => {
    const passes = (each: JsonObject) => test(toCreated(each), user, now).length === 0
    // If the mutated Pod fails too, its own forecast reports that, so nothing is reported here.
    if (mutated !== undefined && !passes(mutated)) return { blocks: [] }
    const ofMade = test(toCreated(made), user, now)
    // Another webhook or a LimitRange may supply what the template lacks.
    const isRepaired =
      mutated === undefined && sample !== undefined && ofMade.length > 0 && passes(sample)
    const object = toCreated(isRepaired ? sample : made)
    const faults = isRepaired ? [] : ofMade
    if (faults.length > 0)
      return { blocks: faults.map((each) => explainFault(each, { object, mutated }, cluster.name)) }
    const endsSoon = hasEnding && test(object, user, until).length > 0
    return {
      blocks: explainPresence(lookup.find({ list, name: CURRENT_NAME, object, user }), run),
      risks: endsSoon ? [describeEnding(findExceptions(object, user), run)] : [],
    }
  }
}

/** Removes the node and the debug containers from a stored Pod, because a new Pod has neither. */
function toCreated(object: JsonObject): JsonObject {
  if (objectAt(object, 'metadata').resourceVersion === undefined) return object
  const { nodeName: _, ephemeralContainers: __, ...spec } = objectAt(object, 'spec')
  return { ...object, spec }
}

function explainFault(fault: NotPassing, { object, mutated }: Expected, cluster: string): Block {
  if (fault.kind === 'obstacle') return fromObstacle({ ...fault.cause, policy: fault.policy })
  if (fault.kind === 'not-passed') {
    const about = { policy: policyKey(fault.policy), detail: `its next ${object.kind}` }
    return toBlock(mutated ? 'skipped-mutation' : 'violation', cluster, about)
  }
  const maxItems = fault.kind === 'too-large' ? fault.maxItems : undefined
  return toBlock('too-large', cluster, { maxItems })
}
