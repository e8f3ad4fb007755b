import { isMutatingKind, isValidatingKind } from '../../../policy/types.ts'
import type { AppliedWebhooks } from '../inspect/cluster/other-cluster.ts'
import type { LetsIn } from './lets-in.ts'
import type { OutageForecast } from './outage-report.ts'

/** What `countersign audit -o json` prints. Every other format is written from it. */
export interface AuditReport {
  /** 0: clean. 1: findings. 2: something could not be determined. */
  exitCode: 0 | 1 | 2
  /** When the audit started, RFC 3339. */
  time: string
  /** Set with `--policies`: the report is about other policies than the project's own. */
  isWhatIf?: true
  /** Set with `--policies`. */
  letsIn?: LetsIn
  /** What the audit cannot know of Pods that do not exist yet. Set if its result depends on that. */
  unforeseen?: readonly string[]
  clusters: readonly ClusterAudit[]
  policies: readonly AuditedPolicy[]
  attestors: readonly AttestorUse[]
  exceptions: readonly AuditedException[]
}

export interface ClusterAudit {
  name: string
  /** Why the cluster could not be audited. Such a cluster is never clean. */
  error?: string | undefined
  /** Whether the cluster has Countersign's validating webhooks. It is absent for a dump. */
  webhooks?: AppliedWebhooks['state']
  /** Present if the config says that the cluster has static webhooks. */
  flavour?: 'static'
  pods: number
  /** Every top owner, those without findings too. */
  workloads: readonly AuditedWorkload[]
  /** How many objects other than Pods the ValidatingPolicies match, if there are such policies. */
  objects?: number
  /** The resources that could not be listed: workloads, and those that ValidatingPolicies match. */
  unlisted?: readonly UnlistedResource[]
  /**
   * The workload resources of which the dump has no object. The audit cannot tell whether the
   * cluster has none, or whether they were not dumped.
   */
  notInDump?: readonly string[]
  /** Set if the cluster has image policies. */
  coverage?: ImageCoverage
  /** The images that `coverage.unchecked` counts. Set if there are any. */
  uncheckedImages?: readonly UncheckedRepository[]
  /** The audited image policies and ValidatingPolicies that matched nothing. */
  unusedPolicies?: readonly UnusedPolicy[]
  /** Set if the cluster has `replacements`, except under `--policies`. */
  replacements?: OutageForecast
  /** Set if some of the cluster's own admission policies were not read, or could not be decided. */
  nativePolicies?: { unread: readonly UnreadPolicies[]; undecided: readonly UndecidedPolicy[] }
}

export interface UnreadPolicies {
  kind: 'MutatingAdmissionPolicy' | 'ValidatingAdmissionPolicy'
  message: string
}

/** The workloads whose next Pod or Job an admission policy of the cluster may refuse or change. */
export interface UndecidedPolicy {
  /** Both are absent if no single policy is the cause. */
  policy?: string
  policyKind?: string
  /** Why the audit cannot tell. */
  message: string
  workloads: readonly { namespace: string; kind: string; name: string }[]
}

/**
 * `verified`: a policy that denies requires a signature of the image, and has verified it.
 * `onTrial`: only a policy that does not deny has. `exempt`: it would need a signature but for an
 * exception. `excluded`: the webhooks leave its Pod out. `unchecked`: no policy requires a signature
 * of it. `unknown`: a result could not be determined. `failing`: it fails a policy.
 */
export type ImageState =
  'verified' | 'onTrial' | 'exempt' | 'excluded' | 'unchecked' | 'unknown' | 'failing'

/**
 * How many distinct running images have each state, and how many are covered. A policy covers an
 * image that could not pass it without a signature, whether or not the image has one.
 */
export interface ImageCoverage extends Record<ImageState, number> {
  /** All running images, including those in namespaces that the webhooks leave out. */
  images: number
  /** The images that are covered by a policy that denies in this cluster. */
  denying: number
  /** The images that are covered only by policies that do not deny. */
  auditing: number
  /** An image policy is left out of the audit, and may cover more. */
  isPartial?: true
}

export interface UncheckedRepository {
  /** With its registry. */
  repository: string
  /** Each with the digest that runs, if that is known. */
  images: readonly string[]
}

export interface UnusedPolicy {
  key: string
  kind: string
  /** Why the policy matched nothing, and what to check. */
  message: string
}

export interface UnlistedResource {
  /** `unknown` if the list failed, or if it hides what a change under `--policies` would deny. */
  type: 'unknown' | 'not-covered'
  /** `services`, `roles.rbac.authorization.k8s.io`, or with `*` for a wildcard. */
  resource: string
  /** The keys of the policies that would evaluate it. */
  policies: readonly string[]
  message: string
}

/** The top owner of Pods, a Pod without an owner, or an object that a ValidatingPolicy matches. */
export interface AuditedWorkload {
  apiVersion: string
  kind: string
  /** The namespace of the Pods or of the object. Empty for a cluster-scoped object. */
  namespace: string
  name: string
  /** The uid is absent only if a dump lacks it. */
  uid?: string | undefined
  /** The names of its Pods. */
  pods: readonly string[]
  /** It has no Pod at present, so the Pod that its template would create was evaluated. */
  isIdle?: true
  images: readonly RunningImage[]
  /** The keys of the image policies that all of its matching Pods pass. */
  passed: readonly string[]
  /** The same for ValidatingPolicies, which may have the names of image policies. */
  passedValidating?: readonly string[]
  findings: readonly AuditFinding[]
  /** What may go wrong later. No warning changes the exit code. */
  warnings?: readonly AuditWarning[]
}

/**
 * `operator-tag`: proposed policies would pin a tag in the Pods of a custom controller.
 * `lost-in-outage`: under proposed policies, the workload would no longer come back in an outage.
 * `untagged-digest`: no tag points to a digest that new Pods need. `unchecked-digest`: the audit
 * could not find out whether such a digest exists and has a tag. `moved-tag`: Pods got a digest from
 * the digest map that their tag no longer points to. `unchecked-tag`: the audit could not resolve
 * such a tag. `unknown-revision`: a custom workload has no replicas, and its current ReplicaSet
 * cannot be told. `exception-ends`: an exception that the workload needs ends within 14 days.
 * `rebuilt-tag`: Pods run another digest than their exempt tag points to now.
 * `time-runs-out`: time alone will soon make the workload fail a policy, or has made it fail.
 */
export type AuditWarningType =
  | 'operator-tag'
  | 'lost-in-outage'
  | 'untagged-digest'
  | 'unchecked-digest'
  | 'moved-tag'
  | 'unchecked-tag'
  | 'unknown-revision'
  | 'exception-ends'
  | 'time-runs-out'
  | 'rebuilt-tag'

export interface AuditWarning {
  type: AuditWarningType
  /** The key of a policy that would pin the tag or stop the Pod in an outage, or whose time runs out. */
  policy?: string | undefined
  message: string
  images: readonly RunningImage[]
  /** What to change, as an imperative. */
  fix: string
  /** The exceptions that have to name the digest too, or the one that ends, as `namespace/name`. */
  exceptions?: readonly string[]
  /** When that exception ends, or the time runs out, in RFC 3339. */
  expiresAt?: string
  /** The names of the Pods that got their digest from the digest map. */
  pods?: readonly string[]
  /** The digest that their tag points to now. */
  tagDigest?: string
}

export interface RunningImage {
  /** As the Pod's spec names it. */
  image: string
  /** From the spec, or else from the status's `imageID`. Absent if neither has one. */
  digest?: string | undefined
}

/**
 * `fail`: what runs fails a policy. `cannot-restart`: it passes, but a new Pod or a restart
 * would not. `not-covered`: the webhooks exclude the namespace. `unknown`: the result
 * could not be determined. `skip`: it is admitted only because of an exception.
 */
export type AuditFindingType = 'fail' | 'cannot-restart' | 'not-covered' | 'unknown' | 'skip'

export interface AuditFinding {
  type: AuditFindingType
  /** `name` or `namespace/name`. Absent if the finding is about no single policy. */
  policy?: string | undefined
  /** Absent for an image policy. */
  policyKind?: string | undefined
  /** The position of the validation that failed such a policy. */
  validationIndex?: number | undefined
  message: string
  images: readonly RunningImage[]
  /** Why each attestor's signature was not accepted. */
  reasons: readonly { image: string; attestor: string; reason: string }[]
  /** The workload's Pods that it is about. */
  pods: readonly string[]
  /** Set if the finding is about a Pod that this workload would create, and not a running one. */
  template?: { kind: string; name: string } | undefined
  /** The finding is about the workload that `template` names, and not about its Pods. */
  isOfWorkload?: true | undefined
  /**
   * In a what-if, it is true if the current policies do not have this finding, or do not deny for
   * it.
   */
  isNew?: boolean | undefined
  /**
   * The running image could not be verified, but a new Pod would pass with its tag. A what-if does
   * not count such a finding.
   */
  passesByTag?: true | undefined
  /**
   * The namespace is `not-covered` because of the break-glass label, which is meant to be
   * temporary.
   */
  isBreakGlass?: boolean | undefined
  /** For `fail`: the Pods run a digest that this policy blocks. */
  runsBlocked?: true | undefined
  /** For `skip`: the exceptions, as `namespace/name`. */
  exceptions?: readonly string[] | undefined
  /** The exceptions that would have applied, had they not ended. */
  endedExceptions?: readonly string[] | undefined
  /** A default-deny policy only repeats the findings of these signers' policies. */
  sameCauseAs?: readonly string[] | undefined
  /** For `skip`: the exception asks for a pass in policy reports. */
  reportResult?: 'pass' | undefined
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
  /** It is switched off at admission, so it denies nothing whatever its document says. */
  isBackgroundOnly?: true
  /** Why the audit left the policy out. */
  skipped?: string | undefined
  /**
   * In a what-if, the policy is new or changed and would deny, but cannot be audited. The exit code
   * is then 2.
   */
  hasUnknownEffect?: true
  /** It reads the time in such a way that the audit cannot warn before the time runs out. */
  hasUnforeseenTime?: true
}

export interface AuditedException {
  /** `namespace/name`. */
  name: string
  /** The keys of the policies that it refers to. */
  policies: readonly string[]
  /** The expressions of its match conditions. */
  conditions: readonly string[]
  images?: readonly string[]
  allowedValues?: readonly string[]
  /** RFC 3339. Absent if it never ends. */
  expiresAt?: string
  hasEnded?: true
  /**
   * The workloads that are admitted only because of the exception, or that fail since it expired.
   */
  workloads: readonly { cluster: string; namespace: string; kind: string; name: string }[]
}

/**
 * How many distinct running digests an attestor verifies, and how many of those no other attestor
 * verifies.
 */
export interface AttestorUse {
  policy: string
  attestor: string
  images: number
  alone: number
  /** The versions of the key that running digests depend on, newest first. */
  versions?: readonly VersionUse[]
}

/**
 * The same counts for one version of a key. A digest that a newer version has signed too is left
 * out.
 */
export interface VersionUse {
  version: string
  images: number
  alone: number
}

/** The policy of a finding. Policies of different kinds may have the same key. */
export function findPolicy(
  policies: readonly AuditedPolicy[],
  key: string | undefined,
  kind: AuditFinding['policyKind'],
): AuditedPolicy | undefined {
  return policies.find(
    (each) =>
      each.key === key &&
      [isValidatingKind, isMutatingKind].every((is) => is(each.kind) === is(kind)),
  )
}
