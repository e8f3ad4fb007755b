/** What `countersign audit -o json` prints. Every other format is written from it. */
export interface AuditReport {
  /** 0: clean. 1: findings. 2: something could not be determined. */
  exitCode: 0 | 1 | 2
  /** When the audit started, RFC 3339. */
  time: string
  /** Set with `--policies`: the report is about other policies than the project's own. */
  isWhatIf?: true
  clusters: readonly ClusterAudit[]
  policies: readonly AuditedPolicy[]
  attestors: readonly AttestorUse[]
}

export interface ClusterAudit {
  name: string
  /** Why the cluster could not be audited. Such a cluster is never clean. */
  error?: string | undefined
  pods: number
  /** Every top owner, those without findings too. */
  workloads: readonly AuditedWorkload[]
}

/** The top owner of some Pods, or a Pod without an owner. */
export interface AuditedWorkload {
  apiVersion: string
  kind: string
  /** The namespace of the Pods. */
  namespace: string
  name: string
  /** Absent only where a dump has none. */
  uid?: string | undefined
  /** The names of its Pods. */
  pods: readonly string[]
  images: readonly RunningImage[]
  /** The keys of the policies that all of its matching Pods pass. */
  passed: readonly string[]
  findings: readonly AuditFinding[]
}

export interface RunningImage {
  /** As the Pod's spec names it. */
  image: string
  /** From the spec, or else from the status's `imageID`. Absent if neither has one. */
  digest?: string | undefined
}

/**
 * `fail`: what runs fails a policy. `cannot-restart`: it passes, but its tag has moved to an image
 * that fails, or is gone. `not-covered`: the webhooks exclude the namespace. `unknown`: the result
 * could not be determined.
 */
export type AuditFindingType = 'fail' | 'cannot-restart' | 'not-covered' | 'unknown'

export interface AuditFinding {
  type: AuditFindingType
  /** `name` or `namespace/name`. Absent if the finding is about no single policy. */
  policy?: string | undefined
  message: string
  images: readonly RunningImage[]
  /** Why each attestor's signature was not accepted. */
  reasons: readonly { image: string; attestor: string; reason: string }[]
  /** The workload's Pods that it is about. */
  pods: readonly string[]
  /** Only with `--policies`: the project's own policies do not give this finding, or do not deny. */
  isNew?: boolean | undefined
  /** `not-covered` because of the break-glass label. Other exclusions are meant to last. */
  isBreakGlass?: boolean | undefined
}

/** A finding before it is attributed to Pods. */
export type PodFinding = Omit<AuditFinding, 'pods'>

export interface AuditedPolicy {
  /** `name` or `namespace/name`. */
  key: string
  kind: string
  validationActions: readonly string[]
  /** From the annotations `policies.kyverno.io/category` and `policies.kyverno.io/severity`. */
  category?: string | undefined
  severity?: string | undefined
  /** Why the audit left the policy out. */
  skipped?: string | undefined
}

/** How many distinct running digests an attestor verifies, and how many no other attestor does. */
export interface AttestorUse {
  policy: string
  attestor: string
  images: number
  alone: number
}
