import { listSome } from '../../../listing.ts'
import { counted } from '../../../numbers.ts'
import { isDefaultDeny } from '../../../policy/default-deny.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import { FIT_EXCEPTIONS } from './filter/explain.ts'
import { MAX_PATTERN_CHARS, MAX_TOTAL_CHARS, mayShareImage } from './filter/fit.ts'
import { listRefreshedTerms, listVerifying } from './filter/over-budget.ts'
import { describeTerm, listExemptTerms } from './filter/plan.ts'
import type { FilterTerm } from './filter/types.ts'
import type { ImageList } from './lists.ts'
import { describeObstacle, type Obstacle } from './obstacles.ts'

// A budget can end the protection of workloads that nobody has changed. `lint` and `sync` say so,
// because otherwise an outage would be the first sign.

/** What does not come back in an outage because of a budget, and what to do about it. */
export interface Loss {
  /** The first policy that it is about. */
  policy: CompiledPolicy
  message: string
}

export function listLosses({
  lists,
  obstacles,
}: {
  lists: readonly ImageList[]
  obstacles: readonly Obstacle[]
}): Loss[] {
  const unfit = lists.filter(({ filter }) => filter.overBudget.length > 0)
  return [
    ...groupsOf(obstacles.filter(isOfBudget), ({ reason }) => reason).map(describeObstacles),
    ...unfit.flatMap(findLostExceptions),
    ...unfit.flatMap(findLostGlobs),
  ]
}

export function isOfBudget({ reason }: Obstacle): boolean {
  return reason === 'budget' || reason === 'exempt-tags'
}

function describeObstacles([first, ...others]: readonly [Obstacle, ...Obstacle[]]): Loss {
  const names = listSome(others.map((each) => policyKey(each.policy)))
  const alike = others.length === 0 ? '' : `. The same holds for ${names}`
  return { policy: first.policy, message: describeObstacle(first) + alike }
}

const BUDGET = `past the budget of a match condition, which is ${MAX_PATTERN_CHARS} characters of image patterns for one namespace and ${MAX_TOTAL_CHARS} in all`

function findLostExceptions(list: ImageList): Loss[] {
  const exempt = listVerifying(list).flatMap((policy) =>
    policy.exceptions
      .filter(({ name }) => list.exceptions?.has(name) ?? true)
      .flatMap((each) =>
        listExemptTerms(policy, each, list.pinning).map((term) => ({
          name: each.name,
          policy,
          term,
        })),
      ),
  )
  // A refresh lists no image that needs the exception of a further policy too.
  const ofOthers = exempt.filter(({ policy }) => !isDefaultDeny(policy))
  const listed = new Set(
    listRefreshedTerms(list).filter(
      (own) => !ofOthers.some(({ term }) => mayShareImage(own, term)),
    ),
  )
  const describe = (terms: readonly FilterTerm[], loss: (names: string) => string) => {
    const keys = new Set(terms.map(describeTerm))
    const found = exempt.filter(({ term }) => keys.has(describeTerm(term)))
    const names = listSome(found.map(({ name }) => name))
    const message = `has exceptions that are ${BUDGET}, so ${loss(names)}`
    return found.slice(0, 1).map(({ policy }) => ({ policy, message }))
  }
  return [
    ...describe(
      list.filter.overBudget.filter((term) => !listed.has(term)),
      (names) =>
        `the Pods that need ${names} may not come back during an outage: ${FIT_EXCEPTIONS}. \`countersign audit\` names those Pods`,
    ),
    ...describe(
      [...listed],
      (names) =>
        `a Pod that needs ${names} comes back during an outage only with images that ran at the last refresh. For new images to come back too, ${FIT_EXCEPTIONS}`,
    ),
  ]
}

function findLostGlobs({ filter, policies }: ImageList): Loss[] {
  if (filter.overBudget.every(({ kind }) => kind !== 'uncovered')) return []
  const message = `is in a webhook of ${counted(policies.length, 'policy', 'policies')} whose globs are ${BUDGET}, so the verified list also has to name the images that no policy covers. A Pod does not come back during an outage if such an image, like a sidecar, has changed since the last refresh: refresh after each upgrade of an injector`
  return policies.slice(0, 1).map((policy) => ({ policy, message }))
}
