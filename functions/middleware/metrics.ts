import type { PolicyRecord } from '#shared/engine/messages/policy-record.ts'
import type { EngineDecision } from '#shared/engine/types.ts'
import type { AdmissionError } from '#shared/errors.ts'
import type { LogPort } from '#shared/ports.ts'

/** The CloudWatch namespace. `withStage` appends the stage, if there is one. */
export const METRICS_NAMESPACE = 'Countersign'

/** The environment variable that holds the deployment's stage. */
export const STAGE_VARIABLE = 'COUNTERSIGN_STAGE'

/** The inputs of the metrics. Only `calls`, `seal`, `staleWebhook`, `patched` and `policies` of the decision's record are read. */
interface Measured {
  decision?: EngineDecision
  error?: AdmissionError | undefined
}

/** The metric directive. Its names refer to top-level fields of the log record. */
const DEFINITION = [
  {
    Namespace: METRICS_NAMESPACE,
    Dimensions: [['cluster', 'phase', 'verdict']],
    Metrics: [
      { Name: 'reviews', Unit: 'Count' },
      { Name: 'ms', Unit: 'Milliseconds' },
      { Name: 'registryCalls', Unit: 'Count' },
      { Name: 'kmsCalls', Unit: 'Count' },
      { Name: 'sealUsed', Unit: 'Count' },
      { Name: 'faults', Unit: 'Count' },
    ],
  },
]

/** Only the reviews that count in a further metric have it, so that others are not billed for it. */
function define(further: readonly string[]) {
  if (further.length === 0) return DEFINITION
  const added = further.map((Name) => ({ Name, Unit: 'Count' }))
  return DEFINITION.map((each) => ({ ...each, Metrics: [...each.Metrics, ...added] }))
}

/**
 * The fields that add metrics, in CloudWatch's embedded metric format, to a decision's log record.
 * A separate line would repeat the dimensions and be billed and stored again.
 *
 * @param time epoch milliseconds
 */
export function embeddedMetrics(
  { decision, error }: Measured,
  time: number,
): Record<string, unknown> {
  const { calls, seal, staleWebhook, patched } = decision?.record ?? {}
  // The engine writes numbers; a decision that it did not make has no calls.
  const { registry = 0, kms = 0 } = (calls ?? {}) as { registry?: number; kms?: number }
  const further = {
    ...(staleWebhook === true && { staleWebhooks: 1 }),
    ...(Boolean(patched) && { mutations: 1 }),
    ...(hasUnknownLog(decision?.record ?? {}) && { unknownLogs: 1 }),
  }
  return {
    reviews: 1,
    registryCalls: registry,
    kmsCalls: kms,
    sealUsed: seal === 'open' ? 1 : 0,
    faults: error === undefined ? 0 : 1,
    ...further,
    _aws: { Timestamp: time, CloudWatchMetrics: define(Object.keys(further)) },
  }
}

/** True if a policy could not decide, because a signature is in a log that no trusted root lists. */
export function hasUnknownLog({ policies = [] }: { policies?: unknown }): boolean {
  // The engine writes this member of a decision's record.
  return (policies as readonly PolicyRecord[]).some(({ errors }) =>
    errors?.some(({ code }) => code === 'SIGNATURE_LOG_UNKNOWN'),
  )
}

/**
 * Wraps a log so that its metrics use a per-stage namespace, which keeps the metrics and alarms of
 * stages in one account apart. Returns `log` itself if there is no stage.
 */
export function withStage(log: LogPort, stage: unknown): LogPort {
  if (typeof stage !== 'string' || stage === '') return log
  const Namespace = `${METRICS_NAMESPACE}/${stage}`
  return (record) => {
    // `_aws` is either absent or built from a directive like `DEFINITION`.
    const embedded = record._aws as { CloudWatchMetrics: readonly object[] } | undefined
    if (embedded === undefined) return log(record)
    const CloudWatchMetrics = embedded.CloudWatchMetrics.map((each) => ({ ...each, Namespace }))
    log({ ...record, _aws: { ...embedded, CloudWatchMetrics } })
  }
}
