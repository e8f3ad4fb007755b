import { type CompiledPolicy, isMutatingKind } from './types.ts'

/** The setting of a cluster, as its config, its calls and its webhook options have it. */
export interface TrialSetting {
  /** Policies that do not deny are on trial. */
  trialUntilDeny?: boolean | undefined
}

/**
 * True for a policy that must stop nothing: it pins only Pods, its webhooks fail open, and its
 * failures are warnings. A MutatingPolicy has no actions, and is never on trial.
 */
export function isOnTrial(
  { kind, validationActions }: CompiledPolicy,
  { trialUntilDeny }: TrialSetting,
): boolean {
  return trialUntilDeny === true && !isMutatingKind(kind) && !validationActions.includes('Deny')
}
