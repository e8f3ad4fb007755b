import { type Deployment, listOutlines } from '#shared/deployment/deployment.ts'
import type { EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { AUDIT_FAILED_OPEN } from '#shared/policy/decide.ts'
import { isOnTrial } from '#shared/policy/trial.ts'
import {
  isMutatingKind,
  POLICY_SCOPES,
  type PolicyOutline,
  policyKey,
} from '#shared/policy/types.ts'
import { hasTrialMark } from '#shared/policy/url-hashes.ts'
import { isShortName } from '#shared/policy/url-short-name.ts'
import type { Bindings } from './http.ts'
import type { CalledUrl } from './webhook-url.ts'

// The API server fails open only if a function gives no answer. A function that is overloaded, late
// or without its policies answers with a denial, which would stop a Pod during a trial.

interface WebhookCall {
  call: EngineCall
  url: CalledUrl
  /** True if the webhook is stale, so that all of the cluster's policies are evaluated for it. */
  isStale: boolean
}

function listGranted(deployment: Deployment, { granted }: EngineCall): PolicyOutline[] {
  return listOutlines(deployment).filter((policy) => granted?.has(policyKey(policy)))
}

/** The deployed policies that a webhook's URL names. */
function listNamed(deployment: Deployment, call: EngineCall): PolicyOutline[] {
  const names = new Set(call.policies)
  return listGranted(deployment, call).filter(
    ({ kind, name }) => POLICY_SCOPES[kind] === call.scope && (names.size === 0 || names.has(name)),
  )
}

/** A `CalledUrl` belongs to one cluster of one deployment, so these answers never change. */
const known = { stale: new WeakMap<CalledUrl, boolean>(), named: new WeakMap<CalledUrl, boolean>() }

/** True if nothing that the call would evaluate can deny. */
export function isTrialCall(
  webhook: WebhookCall,
  deployment: Deployment,
  { refused }: Bindings,
): boolean {
  const { url, isStale } = webhook
  // Without the policy bundle its policies are unknown, so only the webhook's URL can tell whether
  // they are on trial.
  if (refused !== undefined) return hasTrialMark(url.hashes)
  const answers = isStale ? known.stale : known.named
  const isTrial = answers.get(url) ?? areAllOnTrial(webhook, deployment)
  answers.set(url, isTrial)
  return isTrial
}

function areAllOnTrial({ call, isStale }: WebhookCall, deployment: Deployment): boolean {
  const evaluated = isStale
    ? listGranted(deployment, call).filter(({ kind }) => !isMutatingKind(kind))
    : listNamed(deployment, call)
  return evaluated.every(isOnTrial)
}

/**
 * `ended` if the webhook fails open for a trial, and names a policy that now has to fail closed.
 * `unknown` if it has a short name of other policies, among which such a policy may be.
 */
export function describeTrial(
  { call, url }: Omit<WebhookCall, 'isStale'>,
  deployment: Deployment,
): 'ended' | 'unknown' | undefined {
  if (!hasTrialMark(url.hashes)) return undefined
  const failsClosed = (policy: PolicyOutline) =>
    policy.failurePolicy === 'Fail' && !isOnTrial(policy)
  if (!url.unknown.some(isShortName))
    return listNamed(deployment, call).some(failsClosed) ? 'ended' : undefined
  return listNamed(deployment, { ...call, policies: [] }).some(failsClosed) ? 'unknown' : undefined
}

/** Turns a denial into a warning and an audit annotation. */
export function admitOnTrial({ status, ...decision }: EngineDecision): EngineDecision {
  const warning = `not checked, and admitted because no policy of this webhook denies: ${status?.message}`
  return {
    ...decision,
    allowed: true,
    warnings: [...decision.warnings, warning],
    warnsOfFailure: true,
    auditAnnotations: { ...decision.auditAnnotations, [AUDIT_FAILED_OPEN]: warning },
    ...(status && { audited: status }),
  }
}
