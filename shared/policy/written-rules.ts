import type { MatchConstraints } from './types.ts'

/** Leaves out the rules that the loader has added for `kubectl debug`. */
export function withoutAddedRules(constraints: MatchConstraints): MatchConstraints {
  return {
    ...constraints,
    resourceRules: constraints.resourceRules.filter(({ isAdded }) => !isAdded),
    excludeResourceRules: constraints.excludeResourceRules.filter(({ isAdded }) => !isAdded),
  }
}
