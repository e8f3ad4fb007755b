import { remember } from '../../remember.ts'
import { COUNTS } from '../host-functions.ts'
import type { CompiledPolicy } from '../types.ts'
import { findCounts, listLogic } from './evidence.ts'
import { COUNT } from './forms.ts'
import { Monotonicity } from './monotonicity.ts'
import { CONSTANT, isMonotone, type Summary } from './summary.ts'

const LOWER_BOUND: Summary = { ...CONSTANT, direction: 'increasing', range: COUNT }
const functions = new Map([...COUNTS].map((name) => [name, LOWER_BOUND]))

/**
 * True if every validation that holds still holds when more signatures count, so that one that
 * could not be checked can be left out: `verify(…) > 0`, but not `verify(…) == 1`.
 *
 * Attestors are constant, because a policy whose attestors depend on a count does not load. So is
 * `extractPayload`: it is an error once a count was assumed or an attestor skipped, and whatever absorbs that error
 * would absorb any value.
 */
export const moreNeverHurts = remember(
  (policy: Pick<CompiledPolicy, 'variables' | 'validations'>): boolean => {
    const analysis = new Monotonicity(policy.variables, { functions })
    return policy.validations.every(({ expression }) =>
      isMonotone(analysis.of(expression.ast), 'increasing'),
    )
  },
  listLogic,
)

/** True if the policy is a block list for this attestor: its signature can only make validations fail. */
export const isBlocked = remember(
  (policy: CompiledPolicy, attestor: { name: string }): boolean => {
    const calls = new Set(findCounts(policy, attestor))
    const analysis = new Monotonicity(policy.variables, { functions, calls })
    const directions = policy.validations.map(
      ({ expression }) => analysis.of(expression.ast).direction,
    )
    return directions.includes('decreasing') && !directions.includes('increasing')
  },
  (policy, { name }) => [...listLogic(policy), name],
)
