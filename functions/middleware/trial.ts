import type { Deployment } from '#shared/deployment/deployment.ts'
import type { EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { AUDIT_FAILED_OPEN } from '#shared/policy/decide.ts'
import { isOnTrial } from '#shared/policy/trial.ts'
import { type CompiledPolicy, POLICY_SCOPES, policyKey } from '#shared/policy/types.ts'
import { hasTrialMark } from '#shared/policy/url-hashes.ts'
import type { Bindings } from './http.ts'

// The API server fails open only if a function gives no answer. A function that is overloaded, late
// or without its policies answers with a denial, which would stop a Pod during a trial.

interface WebhookCall {
  call: EngineCall
  path: string
  /** True if the webhook is stale, so that all of the cluster's policies are evaluated for it. */
  isStale: boolean
}

/** The deployed policies that a webhook's URL names. */
function listNamed({ policies }: Deployment, call: EngineCall): CompiledPolicy[] {
  return policies.filter(
    (policy) =>
      call.granted?.has(policyKey(policy)) &&
      POLICY_SCOPES[policy.kind] === call.scope &&
      (call.policies.length === 0 || call.policies.includes(policy.name)),
  )
}

/** True if nothing that the call would evaluate can deny. */
export function isTrialCall(
  { call, path, isStale }: WebhookCall,
  deployment: Deployment,
  { refused }: Bindings,
): boolean {
  // Without the policy bundle its policies are unknown, so only the webhook's URL can tell whether
  // they are on trial.
  if (refused !== undefined) return hasTrialMark(path)
  const named = listNamed(deployment, call)
  if (!isStale && call.policies.some((name) => !named.some((each) => each.name === name)))
    return false
  const evaluated = isStale
    ? deployment.policies.filter((each) => call.granted?.has(policyKey(each)) && !each.mutations)
    : named
  return evaluated.every((policy) => isOnTrial(policy, call))
}

/** True if the webhook fails open for a trial, and names a policy that now has to fail closed. */
export function hasTrialEnded(path: string, call: EngineCall, deployment: Deployment): boolean {
  const failsClosed = (policy: CompiledPolicy) =>
    policy.failurePolicy === 'Fail' && !isOnTrial(policy, call)
  return hasTrialMark(path) && listNamed(deployment, call).some(failsClosed)
}

/** Turns a denial into a warning and an audit annotation. */
export function admitOnTrial({ status, ...decision }: EngineDecision): EngineDecision {
  const warning = `not checked, and admitted because no policy of this webhook denies: ${status?.message}`
  return {
    ...decision,
    allowed: true,
    warnings: [...decision.warnings, warning],
    auditAnnotations: { ...decision.auditAnnotations, [AUDIT_FAILED_OPEN]: warning },
    ...(status && { audited: status }),
  }
}
