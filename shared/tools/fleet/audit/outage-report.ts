// The part of an audit's report that says which workloads would come back in an outage.

/**
 * Counts the workloads whose controllers could replace their Pods while the functions, a registry
 * or a key service are down.
 */
export interface OutageForecast {
  /** The top owners of Pods and templates. Pods without a controller are not counted. */
  workloads: number
  comeBack: number
  /** Something was assumed because it could not be read or resolved, so fewer may come back. */
  isUpperBound?: true
  /** Why the webhooks could not be read. `comeBack` is then for those that the files generate. */
  webhooksUnread?: string
  /** Why the verified list could not be read. `comeBack` then counts what a refresh would list. */
  listUnread?: string
  /** Why the digest map could not be read. `comeBack` then counts what a refresh would map. */
  mapUnread?: string
  /** Some of the cluster's own admission policies were not read, so `comeBack` is no promise. */
  ignoresNativePolicies?: true
  /** The largest group comes first. A workload with several reasons is in several groups. */
  blocked: readonly WorkloadGroup<BlockReason>[]
  /** The workloads in `comeBack` that may be blocked later. Absent if there are none. */
  atRisk?: readonly WorkloadGroup<RiskReason>[]
}

export type BlockReason =
  | 'blocking-policy'
  | 'shared-webhook'
  | 'match-condition'
  | 'job'
  | 'scaling'
  | 'unknown-injector'
  | 'tag'
  | 'pin-pods'
  | 'foreign-tag'
  | 'too-large'
  | 'rejected'
  | 'time-limit'
  | 'exception'
  | 'rewritten'
  | 'violation'
  | 'skipped-mutation'
  | 'native-refusal'
  | 'native-unknown'
  | 'unavailable'
  | 'timeouts'
  | 'not-listed'
  | 'not-synced'
  | 'not-asked'
  | 'not-granted'
  | 'no-list'
  | 'not-mapped'
  | 'no-owner'
  | 'invalid-owner'
  | 'no-map'
  | 'map-not-synced'
  | 'map-skipped'
  | 'map-full'
  | 'map-policy'
  | 'map-timeouts'
  | 'map-mark'
  | 'missing-tag'
  | 'moved-tags'

export type RiskReason = 'exception-ends' | 'injected-image' | 'stored-mutation'

export interface WorkloadGroup<Reason = string> {
  reason: Reason
  policy?: string | undefined
  message: string
  /** What to change, as an imperative. */
  fix: string
  /** `detail` is the image or the policy's message. */
  workloads: readonly { namespace: string; kind: string; name: string; detail?: string }[]
}
