import type { CheckedExpression } from '../../types.ts'
import { kubernetesCosts } from '../cost/kubernetes.ts'
import { specCosts } from '../cost/spec.ts'
import { type PlanOptions, type PlanResult, planWith } from './planner.ts'

/**
 * `planWith` and the cost model of the profile. It has a file of its own so that deployed functions
 * can import the planner without every cost table.
 */
export function plan(checked: CheckedExpression, options: PlanOptions): PlanResult {
  const costs = options.profile === 'spec' ? specCosts : kubernetesCosts
  return planWith(checked, { ...options, costs })
}
