import { hasCustomController } from '../admission/owner.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { isPod } from '../admission/workloads.ts'
import { denies } from './decide.ts'
import { isMutatingKind, type PolicyOutline } from './types.ts'

/** The setting of a cluster, as its config, its calls and its webhook options have it. */
export interface TrialSetting {
  /** Policies that do not deny are on trial. */
  trialUntilDeny?: boolean | undefined
  /** A policy on trial writes no digest, not even into a Pod. */
  trialKeepsTags?: boolean | undefined
}

/**
 * True for a policy that must stop nothing: it pins only Pods that no operator controls, its
 * webhooks fail open, and its failures are warnings. A MutatingPolicy has no actions, and is never
 * on trial.
 */
export function isOnTrial(policy: PolicyOutline, { trialUntilDeny }: TrialSetting): boolean {
  return trialUntilDeny === true && !isMutatingKind(policy.kind) && !denies(policy)
}

/**
 * True for the only objects that a policy on trial pins: Pods without a custom controller. Some
 * operators replace each Pod whose image differs from the one that they asked for.
 */
export function isPinnedOnTrial(request: AdmissionRequest): boolean {
  return isPod(request) && !hasCustomController(request.object)
}
