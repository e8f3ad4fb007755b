import { Planner, type PlanOptions, type PlanResult, planWith } from '../run/plan/planner.ts'
import type { CheckedExpression } from '../types.ts'
import { LenientPlanner } from './alternatives.ts'
import { costsOf } from './costs.ts'
import { implementationsOf } from './implementations.ts'
import { ShortCircuitPlanner } from './short-circuit.ts'

/** A `plan` function with the semantics and costs of one Kubernetes minor version. */
export function releasePlan(
  minor: number,
  options: Omit<PlanOptions, 'profile'>,
): (checked: CheckedExpression) => PlanResult {
  const own = {
    ...options,
    profile: 'kubernetes' as const,
    implementations: implementationsOf(minor, options.implementations),
    costs: costsOf(minor),
  }
  return (checked) => planWith(checked, own, plannerOf(minor))
}

function plannerOf(minor: number): typeof Planner {
  if (minor >= 38) return ShortCircuitPlanner
  return minor === 37 ? Planner : LenientPlanner
}
