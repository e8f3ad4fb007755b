import { denies } from './decide.ts'
import { isMutatingKind, type PolicyOutline } from './types.ts'

/**
 * True for a policy that must stop nothing: its webhooks fail open, it writes no digest, and its
 * failures are warnings. A MutatingPolicy has no actions, and is never on trial.
 */
export function isOnTrial(policy: PolicyOutline): boolean {
  return !isMutatingKind(policy.kind) && !denies(policy)
}
