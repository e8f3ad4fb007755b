import { METRICS_NAMESPACE } from '#functions/middleware/metrics.ts'
import type { AdmissionError } from '#shared/errors.ts'
import type { Accepted } from './accept.ts'

/** The result of a refresh. `accepted` is the policy bundle in use afterwards. */
export type RefreshResult =
  | { kind: 'swapped' | 'current'; accepted: Accepted | undefined }
  | { kind: 'refused' | 'failed'; error: AdmissionError; accepted: Accepted | undefined }

export function toRefreshResult(
  error: AdmissionError,
  accepted: Accepted | undefined,
): RefreshResult {
  const kind = error.code === 'POLICY_BUNDLE_REFUSED' ? 'refused' : 'failed'
  return { kind, error, accepted }
}

/** The metric directive. Its names refer to top-level fields of the log record. */
const DEFINITION = [
  {
    Namespace: METRICS_NAMESPACE,
    Dimensions: [['phase']],
    Metrics: [
      { Name: 'policyBundleAge', Unit: 'Seconds' },
      { Name: 'policyBundleFaults', Unit: 'Count' },
    ],
  },
]

/**
 * The log record of a refresh: the policy bundle in use, the time since the last success, and any
 * error. With `metrics`, the age and error count are also embedded metrics.
 */
export function toBundleRecord(
  outcome: RefreshResult,
  { phase, ageMs, now, metrics }: { phase: string; ageMs: number; now: number; metrics: boolean },
): Record<string, unknown> {
  const { kind, accepted } = outcome
  const error = 'error' in outcome ? outcome.error : undefined
  const errorCount = error === undefined ? 0 : 1
  return {
    level: error === undefined ? 'info' : 'error',
    event: 'policy-bundle',
    outcome: kind,
    phase,
    ...inUse(accepted),
    policyBundleAge: Math.max(0, Math.round(ageMs / 1000)),
    policyBundleFaults: errorCount,
    ...(error && { error: { code: error.code, message: error.message } }),
    ...(metrics && { _aws: { Timestamp: now, CloudWatchMetrics: DEFINITION } }),
  }
}

function inUse(accepted: Accepted | undefined): Record<string, unknown> {
  if (accepted === undefined) return {}
  const { deployment, hash, payload } = accepted
  const { sequence, issuedAt, expiresAt } = payload
  return {
    sequence,
    bundle: hash.slice(0, 12),
    deployment: deployment.hash.slice(0, 12),
    issued: new Date(issuedAt).toISOString(),
    ...(expiresAt !== undefined && { expires: new Date(expiresAt).toISOString() }),
  }
}
