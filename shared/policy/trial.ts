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

/** Takes the setting from a cluster's config. */
export function getTrialSetting({ trialUntilDeny, trialKeepsTags }: TrialSetting): TrialSetting {
  return { trialUntilDeny, trialKeepsTags }
}

/**
 * True for a policy that must stop nothing: its webhooks fail open, and its failures are warnings. A
 * MutatingPolicy has no actions, and is never on trial.
 */
export function isOnTrial(policy: PolicyOutline, { trialUntilDeny }: TrialSetting): boolean {
  return trialUntilDeny === true && !isMutatingKind(policy.kind) && !denies(policy)
}

/**
 * True if a policy on trial writes digests into this object. Without `trialKeepsTags` it pins Pods,
 * except those of an operator, which may replace each Pod whose image it has not asked for.
 */
export function isPinnedOnTrial(request: AdmissionRequest, setting: TrialSetting): boolean {
  return !setting.trialKeepsTags && isPod(request) && !hasCustomController(request.object)
}
