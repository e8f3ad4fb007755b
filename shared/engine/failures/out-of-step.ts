import type { RequestView } from '../../policy/request-view.ts'
import type { Finding } from '../finding.ts'
import type { EngineCall } from '../types.ts'

// A good request can fail only because mutate, validate and the webhooks are not in step for a moment.
// It is still denied, but with 503, so that nobody takes that for a verdict on the request.

export function toPassingError(finding: Finding, message: string): Finding {
  const cleared = { summary: undefined, failures: undefined }
  return { ...finding, ...cleared, status: 'error', message, failureCauses: ['outage'] }
}

/** A stale webhook has not applied a policy's `namespaceSelector`, and the next sync gives it one that does. */
export function blameStaleSelector(
  finding: Finding,
  { namespace: { state } }: RequestView,
  { stale }: EngineCall,
): Finding {
  const { status, fault, prepared } = finding
  const isOfSelector =
    status === 'error' &&
    state.status === 'unknown' &&
    fault === state.fault &&
    !prepared.readsNamespace
  return stale && isOfSelector && prepared.policy.namespace === undefined
    ? toPassingError(
        finding,
        `${finding.message}, or ask the platform team to run \`countersign sync\``,
      )
    : finding
}
